"""The two calls of etcd's JSON gateway that the delegation store uses, in memory."""

from base64 import b64decode, b64encode

from aiohttp import web


class FakeEtcd:
    """Serve `handle`. With `delays_next_write`, a write fails for its sender and is kept until `deliver` applies it."""

    def __init__(self):
        self.delays_next_write = False
        self._delayed = None
        self._rows = {}
        self._revision = 1

    async def handle(self, request):
        message = await request.json()
        is_write = any("request_put" in step for step in message.get("success", ()))
        if is_write and self.delays_next_write:
            self.delays_next_write = False
            self._delayed = message
            return web.json_response({"message": "etcdserver: request timed out"}, status=503)

        reply = self._transact(message) if request.path.endswith("/txn") else self._range(message)
        return web.json_response({"header": {"revision": str(self._revision)}, **reply})

    def deliver(self):
        """Return whether the delayed write took effect."""
        return "succeeded" in self._transact(self._delayed)

    def _range(self, message):
        start = b64decode(message["key"])
        end = b64decode(message.get("range_end", "")) or start + b"\0"
        keys = sorted((key for key in self._rows if start <= key < end), reverse=message.get("sort_order") == "DESCEND")
        page = keys[: message.get("limit")]
        return {"kvs": [{"key": b64encode(key).decode(), **self._rows[key]} for key in page], "more": page != keys}

    def _transact(self, message):
        for condition in message.get("compare", ()):
            if self._rows.get(b64decode(condition["key"]), {}).get("mod_revision", "0") != condition["mod_revision"]:
                return {}

        self._revision += 1
        responses = []
        for step in message["success"]:
            [(kind, operation)] = step.items()
            key = b64decode(operation["key"])
            if kind == "request_range":
                responses.append({"response_range": self._range(operation)})
            elif kind == "request_put":
                self._rows[key] = {"value": operation["value"], "mod_revision": str(self._revision)}
            else:
                self._rows.pop(key, None)
        return {"succeeded": True, "responses": responses}
