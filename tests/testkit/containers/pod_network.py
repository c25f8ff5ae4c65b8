"""What cluster DNS, kube-proxy and a load balancer at PUBLIC do, from the real endpoint slices."""

import collections
import socket
import socketserver
import struct
import threading
from pathlib import Path

from tests.testkit.containers.control_plane import NAMESPACE
from tests.testkit.hosts.network import GATEWAY, PUBLIC

DOMAIN = ".cluster.local"
RESOLV_CONF = (f"nameserver {GATEWAY}\nsearch {NAMESPACE}.svc{DOMAIN} svc{DOMAIN} {DOMAIN[1:]}\n"
               "options ndots:5\n")


class DnsQuery(socketserver.BaseRequestHandler):
    def handle(self):
        query, channel = self.request
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += query[at] + 1
        name = ".".join(labels).lower()
        known = self.server.names.get(name.removesuffix(DOMAIN)) if name.endswith(DOMAIN) else None
        addresses = known if known and query[at + 1:at + 3] == b"\0\1" else []
        header = struct.pack(">5H", 0x8580 if known else 0x8583, 1, len(addresses), 0, 0)
        channel.sendto(query[:2] + header + query[12:at + 5] + b"".join(
            struct.pack(">3HIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(address)
            for address in addresses), self.client_address)


class PodNetwork:
    def __init__(self, plane):
        self.plane = plane
        self.router = plane.network.router
        self.rules = None
        self.hosts_file = Path(plane.network.directory, "service-hosts")  # For Java.
        self.router.run("sysctl", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.send_redirects=0",
                        "net.ipv4.conf.switch.send_redirects=0")
        with self.router.entered():
            self.dns = plane.network.stack.enter_context(
                socketserver.UDPServer((GATEWAY, 53), DnsQuery))
        self.dns.names = {}
        threading.Thread(target=self.dns.serve_forever, daemon=True).start()
        plane.network.stack.callback(self.dns.shutdown)

    def endpoints(self):
        """{service: [(host name, address, {port name: number})]} of the ready ones."""
        found = collections.defaultdict(list)
        path = f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices"
        for part in self.plane.call("GET", path)["items"]:
            ports = {port["name"]: port["port"] for port in part["ports"] or []}
            found[part["metadata"]["labels"]["kubernetes.io/service-name"]] += [
                (each.get("hostname"), each["addresses"][0], ports)
                for each in part["endpoints"] or [] if each["conditions"]["ready"]]
        return found

    def sync(self):
        names, rules, endpoints = {}, [], self.endpoints()
        for service in self.plane.get("services")["items"]:
            spec, ready = service["spec"], endpoints[service["metadata"]["name"]]
            name = f"{service['metadata']['name']}.{NAMESPACE}.svc"
            if spec["clusterIP"] == "None":
                names[name] = [address for _, address, _ in ready]
                names |= {f"{host}.{name}": [address] for host, address, _ in ready}
                continue
            names[name] = [spec["clusterIP"]]
            if spec["type"] == "LoadBalancer" and not service["status"].get("loadBalancer"):
                self.plane.core("PATCH", f"services/{service['metadata']['name']}/status",
                                {"status": {"loadBalancer": {"ingress": [{"ip": PUBLIC}]}}})
            for port in spec["ports"]:
                targets = sorted(f"{address}:{ports[port['name']]}" for _, address, ports in ready
                                 if port["name"] in ports)
                public = {"LoadBalancer": port["port"], "NodePort": port.get("nodePort")}
                for address, number in ((spec["clusterIP"], port["port"]),
                                        (PUBLIC, public.get(spec["type"]))):
                    # The client's port picks the target; the last one takes the rest.
                    rules += [f"ip daddr {address} tcp dport {number} " + (
                        f"tcp sport & 14 == {2 * turn} " if turn else "") + f"dnat to {target}"
                        for turn, target in reversed(list(enumerate(targets))) if number]
        if names != self.dns.names:
            self.dns.names = names
            draft = self.hosts_file.with_suffix(".new")
            draft.write_text(f"127.0.0.1 localhost {socket.gethostname()}\n" + "".join(
                f"{address} {name}\n" for name, found in names.items() for address in found))
            draft.rename(self.hosts_file)
        if rules != self.rules:
            self.rules = rules
            self.router.run("nft", "-f", "-", text="\n".join([
                "table ip services", "delete table ip services", "table ip services {",
                "chain inbound { type nat hook prerouting priority -100;", *rules, "}",
                "chain outbound { type nat hook postrouting priority 100;",
                "ct status dnat masquerade", "}", "}\n"]))
