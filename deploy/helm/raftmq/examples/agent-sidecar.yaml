# An application with an agent sidecar (docs/guide/agent.md), beside a release named raftmq.
# Name your two images. The Secret shop has the application's own credentials.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: shop}
  template:
    metadata:
      labels: {app.kubernetes.io/name: shop}
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: raftmq-agent
          image: raftmq:0.9.0
          restartPolicy: Always
          command: [raftmq, agent]
          args: ["--namesrv=$(NAMESRV_ADDR)", "--grpc=$(GRPC_NODES)", "--http-listen=[::]:9881"]
          envFrom:
            - configMapRef: {name: raftmq-client}
          startupProbe:
            httpGet: {path: /healthz, port: 9881}
            periodSeconds: 1
            failureThreshold: 30
          resources:
            requests: {cpu: 50m, memory: 32Mi}
          securityContext: &confined
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: shop
          image: shop
          env:
            - {name: NAMESRV_ADDR, value: "127.0.0.1:9876"}
          envFrom:
            - secretRef: {name: shop}
          securityContext: *confined
