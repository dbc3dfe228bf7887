"""Plain YAML scalars, and the values that kubectl reads them as."""

SCALARS: dict[str, object] = {
    **dict.fromkeys(("y", "Y", "yes", "on", "TRUE"), True),
    **dict.fromkeys(("n", "N", "No", "OFF"), False),
    **dict.fromkeys(("tRue", "yEs", "1:30", "190:20:30", "2026-01-01", "1.2.3", "0b2", "12e", "_1", "nUll"), None),
    "1e3": 1000,
    "+12e03": 12000,
    "1.5e-3": 0.0015,
    "0o14": 12,
    "0O14": 12,
    "014": 12,
    "09": 9,
    "0x1F": 31,
    "0b11": 3,
    "1_000": 1000,
    "1.": 1,
    "+.5": 0.5,
    "0.1e1": 1,
    "-0": 0,
    "+1": 1,
    "-0x1f": -31,
    "1_0.5": 10.5,
}
"""Plain scalars and their parsed values. None marks one that stays text."""
SCALARS = {word: word if read is None else read for word, read in SCALARS.items()}
