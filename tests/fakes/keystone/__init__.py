"""Keystone in memory, for what a real one makes slow or hard to arrange.

`strict` refuses what Keystone refuses, and runs in the test's event loop. Use it for controllers, which write.

`permissive` stores any object at any path, and runs in a thread. Use it for commands that inspect a cloud, whose tests
need states that `strict` forbids, such as a protocol without its mapping.
"""
