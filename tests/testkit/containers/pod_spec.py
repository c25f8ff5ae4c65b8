"""Turns a pod's specification into variables and files, by Kubernetes' rules."""

import base64
import os
import re
from pathlib import Path

from tests.testkit.containers.control_plane import ApiError


def expand(text, variables):
    return re.sub(r"\$\$|\$\((\w+)\)",
                  lambda match: variables.get(match[1], match[0]) if match[1] else "$", text)


def field(pod, reference):
    path = reference["fieldRef"]["fieldPath"]
    if match := re.fullmatch(r"metadata\.annotations\['(.*)'\]", path):
        return pod["metadata"]["annotations"][match[1]]
    part, name = path.split(".")
    return pod[part][name]


def data_of(plane, kind, source):
    """Of a Secret or a ConfigMap, as bytes."""
    try:
        data = plane.get(f"{kind.lower()}s/{source['name']}")["data"]
    except ApiError as error:
        if error.status != 404 or not source.get("optional"):
            raise
        return {}
    return {key: base64.b64decode(value) if kind == "secret" else value.encode()
            for key, value in data.items()}


def environment(plane, pod, container):
    variables = {}
    for source in container.get("envFrom", []):
        ((kind, reference),) = source.items()
        variables |= {key: value.decode() for key, value
                      in data_of(plane, kind.removesuffix("Ref"), reference).items()}
    for each in container.get("env", []):
        variables[each["name"]] = (field(pod, each["valueFrom"]) if "valueFrom" in each
                                   else expand(each.get("value", ""), variables))
    return variables


def projected_files(plane, pod, kind, source):
    if kind == "downwardAPI":
        return {item["path"]: field(pod, item).encode() for item in source["items"]}
    if kind == "serviceAccountToken":
        owner = {"kind": "Pod", "apiVersion": "v1", "name": pod["metadata"]["name"]}
        return {source["path"]: plane.core(
            "POST", f"serviceaccounts/{pod['spec']['serviceAccountName']}/token", {"spec": {
                "audiences": [source["audience"]] if "audience" in source else [],
                "expirationSeconds": source["expirationSeconds"], "boundObjectRef": owner}}
        )["status"]["token"].encode()}
    data = data_of(plane, kind, source)
    if "items" not in source:
        return data
    return {item["path"]: data[item["key"]] for item in source["items"]
            if item["key"] in data or not source.get("optional")}


def make_volume(plane, pod, volume, scratch):
    """Returns its directory. `scratch` is the pod's own."""
    directory = Path(scratch, volume["name"])
    group = pod["spec"].get("securityContext", {}).get("fsGroup", 0)
    if "persistentVolumeClaim" in volume:
        claim = plane.get(f"persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
        # As a local disk, it ties later pods to the host that used it first.
        here = {"key": "kubernetes.io/hostname", "operator": "In",
                "values": [pod["spec"]["nodeName"]]}
        bound = plane.call("PATCH", f"/api/v1/persistentvolumes/{claim['spec']['volumeName']}", {
            "spec": {"nodeAffinity": {"required": {
                "nodeSelectorTerms": [{"matchExpressions": [here]}]}}}})
        directory = Path(bound["spec"]["hostPath"]["path"])
    directory.mkdir(parents=True, exist_ok=True)
    os.chown(directory, 0, group)
    directory.chmod(0o777 if "emptyDir" in volume else 0o2775)
    if "emptyDir" not in volume and "persistentVolumeClaim" not in volume:
        for source in volume["projected"]["sources"]:
            for name, data in projected_files(plane, pod, *next(iter(source.items()))).items():
                file = directory / name
                file.parent.mkdir(exist_ok=True)
                file.write_bytes(data)
                file.chmod(volume["projected"]["defaultMode"])
    return directory
