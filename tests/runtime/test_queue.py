"""The work queue, tested with a fake clock."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from moorage.core.backoff import Backoff
from moorage.core.meta import Key
from moorage.runtime.queue import Queue

KEYS = [Key("", name) for name in "abcd"]
keys = st.sampled_from(KEYS)


@dataclass
class Clock:
    """A fake clock that fires its timers when it is advanced."""

    now: float = 0.0
    timers: list[Timer] = field(default_factory=list)

    def later(self, seconds: float, call: Callable[[], None]) -> Timer:
        timer = Timer(self.now + seconds, call)
        self.timers.append(timer)
        return timer

    def advance(self, seconds: float) -> None:
        self.now += seconds
        due = sorted((timer for timer in self.timers if timer.due <= self.now), key=lambda timer: timer.due)
        self.timers = [timer for timer in self.timers if timer.due > self.now]
        for timer in due:
            if not timer.cancelled:
                timer.call()


@dataclass(eq=False)
class Timer:
    due: float
    call: Callable[[], None]
    cancelled: bool = False

    def cancel(self) -> None:
        self.cancelled = True


class QueueMachine(RuleBasedStateMachine):
    """In any order of operations, each key has at most one worker, no add is lost and the order is FIFO."""

    def __init__(self) -> None:
        super().__init__()
        self.clock = Clock()
        self.queue = Queue(clock=lambda: self.clock.now, later=self.clock.later, chance=lambda: 0.5)
        self.loop = asyncio.new_event_loop()
        self.processing: list[Key] = []
        self.waiting: dict[Key, None] = {}
        self.dirty: set[Key] = set()
        self.due: dict[Key, float] = {}

    def teardown(self) -> None:
        self.loop.close()

    def _added(self, key: Key) -> None:
        if key in self.processing:
            self.dirty.add(key)
        else:
            self.waiting.setdefault(key)

    @rule(key=keys)
    def add(self, key: Key) -> None:
        self.queue.add(key)
        self._added(key)

    @rule(key=keys, seconds=st.sampled_from([0.0, 1.0, 5.0]))
    def add_after(self, key: Key, seconds: float) -> None:
        self.queue.add_after(key, seconds)
        if seconds == 0:
            self._added(key)
        else:
            due = self.clock.now + seconds
            if due < self.due.get(key, float("inf")):
                self.due.pop(key, None)
                self.due[key] = due

    @rule(seconds=st.sampled_from([0.5, 1.0, 10.0]))
    def wait(self, seconds: float) -> None:
        expired = [key for key, due in self.due.items() if due <= self.clock.now + seconds]
        expired.sort(key=lambda key: self.due[key])
        self.clock.advance(seconds)
        for key in expired:
            del self.due[key]
            self._added(key)

    @precondition(lambda self: self.waiting)
    @rule()
    def get(self) -> None:
        key = self.loop.run_until_complete(self.queue.get())
        assert key not in self.processing, "two workers hold one key"
        assert key is not None
        assert key == next(iter(self.waiting)), "the order is not FIFO"
        del self.waiting[key]
        self.processing.append(key)

    @precondition(lambda self: self.processing)
    @rule(position=st.integers(0, 3))
    def done(self, position: int) -> None:
        key = self.processing.pop(position % len(self.processing))
        self.queue.done(key)
        if key in self.dirty:
            self.dirty.discard(key)
            self.waiting[key] = None

    @invariant()
    def queue_matches_the_model(self) -> None:
        assert len(self.queue) == len(self.waiting)
        assert set(self.queue.working()) == set(self.processing)


TestQueueMachine = QueueMachine.TestCase
TestQueueMachine.settings = settings(max_examples=60, stateful_step_count=40, deadline=None)


@given(st.lists(st.integers(0, 30), min_size=1, max_size=80), st.integers(1, 5))
@settings(max_examples=40, deadline=None)
def test_every_key_is_processed_after_its_last_add(numbers: list[int], workers: int) -> None:
    async def scenario() -> None:
        queue, busy, processed_at = Queue(), set[Key](), dict[Key, int]()
        clock = 0

        async def work() -> None:
            nonlocal clock
            while (key := await queue.get()) is not None:
                assert key not in busy
                busy.add(key)
                clock += 1
                processed_at[key] = clock
                await asyncio.sleep(0)
                busy.discard(key)
                queue.done(key)

        tasks = [asyncio.create_task(work()) for _ in range(workers)]
        added = {}
        for number in numbers:
            key = Key("", str(number))
            clock += 1
            added[key] = clock
            queue.add(key)
            if number % 3 == 0:
                await asyncio.sleep(0)
        while len(queue) or queue.working():  # noqa: ASYNC110  the queue is watched from outside
            await asyncio.sleep(0)
        queue.close()
        await asyncio.gather(*tasks)
        assert all(processed_at[key] > when for key, when in added.items())

    asyncio.run(scenario())


def test_backoff_is_per_key_capped_and_reset_by_success() -> None:
    clock = Clock()
    queue = Queue(backoff=Backoff(1, 8, 0), clock=lambda: clock.now, later=clock.later, chance=lambda: 0.0)
    delays = []
    for _ in range(5):
        delays.append(queue.retry(KEYS[0]))
        clock.advance(100)
    assert delays == [1, 2, 4, 8, 8]
    assert queue.retry(KEYS[1]) == 1
    queue.forget(KEYS[0])
    assert queue.retry(KEYS[0]) == 1


def test_jitter_only_shortens_the_delay() -> None:
    back = Backoff(1, 8, 0.2)
    assert back.delay(2, 0.0) == 4
    assert back.delay(2, 1.0) == pytest.approx(3.2)
    assert back.delay(1000, 0.0) == 8


async def test_key_of_a_cancelled_worker_goes_to_the_next() -> None:
    queue = Queue()
    first, second = asyncio.create_task(queue.get()), asyncio.create_task(queue.get())
    await asyncio.sleep(0)
    queue.add(KEYS[0])
    first.cancel()
    assert await second == KEYS[0]


async def test_close_releases_workers_and_ignores_adds() -> None:
    queue = Queue()
    waiting = [asyncio.create_task(queue.get()) for _ in range(3)]
    await asyncio.sleep(0)
    queue.add_after(KEYS[0], 0.001)
    queue.close()
    queue.add(KEYS[1])
    assert await asyncio.gather(*waiting) == [None, None, None]
    assert len(queue) == 0
