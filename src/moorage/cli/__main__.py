"""Entry point of `python -m moorage.cli`."""

from __future__ import annotations

from moorage.cli import main

main()
