"""The released versions, oldest first. Each has its records in this folder."""

COMMITS = {
    "0.1.0": "b078949",
    "0.2.0": "1aa9512",
    "0.3.0": "c38b39f",
    "0.4.0": "681f8c6",
    "0.5.0": "72ea0cd",
    "0.6.0": "5ec033f",
    "0.7.0": "48cd4ac",
    "0.8.0": "d236467",
    "0.9.0": "878fffff",
}
RELEASES = tuple(COMMITS)
PREVIOUS = RELEASES[-1]
"""The only release from which a live upgrade is tested."""
