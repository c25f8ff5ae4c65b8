"""A script in the place of Apache RocketMQ, as the source of a migration."""

import json
import socketserver
import struct
import threading

from tests.integration.remoting import RESPONSE, encode
from tests.testkit.codes import Request
from tests.testkit.mirrors.mirror import stored

HALVES, OPS = "RMQ_SYS_TRANS_HALF_TOPIC", "RMQ_SYS_TRANS_OP_HALF_TOPIC"


class ScriptedApache(socketserver.ThreadingTCPServer):
    """A nameserver and its one broker, whose pages hold two topics."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.config = {"messageDelayLevel": "1s 5s 10s 30s 60s 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m "
                                            "30m 1h 2h", "brokerPermission": 6}
        self.topics, self.static, self.overrides, self.requests = {}, {}, {}, []
        self.length = 0  # Of every queue.
        self.bodies = {}  # The last of each code.
        self.note = None  # Of a fence.
        self.log = {}  # Stored messages by position.
        self.indexes = {}  # Their positions, by topic.
        self.queued = []  # Markers that it has taken and not stored.

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def fence(self, switching=False):
        """Returns the old settings."""
        old = {"brokerRole": "SYNC_MASTER", "transactionTimeOut": "2345",
               "startAcceptSendRequestTimeStamp": "0"}
        config = self.config
        config |= dict.fromkeys(old, "4102444800000")
        config |= {"brokerName": "old", "brokerId": "0", "brokerRole": "SLAVE"}
        self.note = {"timeMs": 1 << 50, "position": 0, "switching": switching,
                            "members": {self.address: old}}
        return old

    def store(self, topic, body, pairs, queue=None, **more):
        position, index = len(self.log), self.indexes.setdefault(queue or topic, [])
        self.log[position] = stored(topic, 0, len(index), body, pairs, position=position, **more)
        index.append({"physicOffset": position})
        self.length = len(self.indexes.get("T", []))

    def respond_from_log(self, code, fields):
        index = self.indexes.get(fields.get("topic"), [])
        if code == Request.END_TRANSACTION:
            self.queued.append(fields["tranStateTableOffset"])
        # Like Apache 5, it stores the markers after its response.
        if code == Request.GET_MAX_OFFSET and self.queued:
            end = len(index)
            self.store(OPS, ",".join(self.queued).encode(), {"TAGS": "d"})
            self.queued.clear()
            return {"offset": str(end)}, ""
        if code == Request.QUERY_CONSUME_QUEUE:
            return {}, {"queueData": index[int(fields["index"]):][:int(fields["count"])]}
        return {"offset": str(len(index))}, self.log[int(
            fields["offset"])] if code == Request.VIEW_MESSAGE_BY_ID else ""

    def respond(self, code, fields, body):
        self.requests.append((code, fields))
        self.bodies[code] = body
        from_log = {Request.GET_MAX_OFFSET, Request.VIEW_MESSAGE_BY_ID, Request.END_TRANSACTION,
                    Request.QUERY_CONSUME_QUEUE}
        if self.log and code in from_log - set(self.overrides):
            return self.respond_from_log(code, fields)
        if code == Request.UPDATE_BROKER_CONFIG:
            self.config.update(line.split("=") for line in body.decode().split())
        if code == Request.GET_KV_CONFIG and self.note:
            return {"value": json.dumps(self.note)}, ""
        if code in self.overrides:
            found = self.overrides[code]
            return {}, found(fields) if callable(found) else found
        if code == Request.GET_ALL_TOPIC_CONFIG:
            first = int(fields["topicSeq"])
            return {"totalTopicNum": str(len(self.topics))}, {
                "dataVersion": {"counter": 1}, "topicQueueMappingDetailMap": self.static,
                "topicConfigTable": dict(list(self.topics.items())[first:first + 2])}
        if code == Request.PULL_MESSAGE:
            return {"nextBeginOffset": str(int(fields["queueOffset"]) + 32)}, "x" * 32768
        return {"offset": "0"}, {
            Request.GET_BROKER_CLUSTER_INFO: {
                "brokerAddrTable": {"old": {"brokerName": "old", "cluster": "DefaultCluster",
                                            "brokerAddrs": {"0": self.address}}}},
            Request.GET_BROKER_CONFIG: "".join(f"{key}={value}\n" for key,
                                               value in self.config.items()),
            Request.GET_BROKER_RUNTIME_INFO: {"table": {"brokerVersionDesc": "V5_5_0",
                                                        "commitLogMaxOffset": str(1 << 50)}},
            Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG: {
                "subscriptionGroupTable": {"TOOLS_CONSUMER": {}}},
            Request.GET_TOPIC_STATS_INFO:
                '{"offsetTable":{{"brokerName":"old","queueId":0,"topic":"T"}:'
                f'{{"minOffset":0,"maxOffset":{self.length}}}}}}}',
        }.get(code, {"offsetTable": {}})


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        while len(prefix := self.rfile.read(8)) == 8:
            size, mark = struct.unpack(">II", prefix)
            frame = self.rfile.read(size - 4)
            header = frame[:mark & 0xFFFFFF]
            code, opaque, fields = parse_binary(header) if mark >> 24 else (
                json.loads(header).get(key, {}) for key in ("code", "opaque", "extFields"))
            fields, body = self.server.respond(code, fields, frame[len(header):])
            body = body if isinstance(body, str | bytes) else json.dumps(body)
            body = body.encode() if isinstance(body, str) else body
            self.wfile.write(encode(0, fields, body, opaque, RESPONSE))


def parse_binary(header):
    code, _, _, opaque, _, remark = struct.unpack_from(">HBHiiI", header)
    at, fields = 21 + remark, {}
    while at < len(header):
        (size,) = struct.unpack_from(">H", header, at)
        (length,) = struct.unpack_from(">I", header, at + 2 + size)
        start = at + 6 + size
        fields[header[at + 2:at + 2 + size].decode()] = header[start:start + length].decode()
        at = start + length
    return code, opaque, fields
