"""How a recorded archive lists its messages, for the recorder and for the test that reads it."""

A = "broker-a"


def described(found):
    return [[m.queue_offset, m.store_ms, m.born_ms, m.body.decode(), m.properties] for m in found]
