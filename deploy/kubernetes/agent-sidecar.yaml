# An application with an agent sidecar (docs/guide/agent.md). It needs Kubernetes 1.29, which starts
# the agent before the application and stops it afterwards. kustomization.yaml leaves it out.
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
      initContainers:
        - name: raftmq-agent
          image: raftmq
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [raftmq, agent]
          args:
            - --namesrv=raftmq-nameserver-0.raftmq-nameserver;raftmq-nameserver-1.raftmq-nameserver
            - --grpc=raftmq-0.raftmq;raftmq-1.raftmq;raftmq-2.raftmq
            - --http-listen=[::]:9881
          ports:
            - {name: agent-http, containerPort: 9881}
          startupProbe:
            httpGet: {path: /healthz, port: agent-http}
            periodSeconds: 1
            failureThreshold: 30
          resources:
            requests: {cpu: 50m, memory: 32Mi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: shop
          image: shop
          env:
            - {name: NAMESRV_ADDR, value: "127.0.0.1:9876"}
