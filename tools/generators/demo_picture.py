"""Run `moorage demo`, and save its output as the README's picture. The host must be able to run pods."""

import io
import re
import subprocess
import sys
from pathlib import Path

from rich.console import Console
from rich.text import Text

PICTURE = Path(__file__).resolve().parents[2] / "docs/demo.svg"
COLUMNS = 88


def draw(output: str) -> str:
    text = Text(f"$ moorage demo\n{output.rstrip()}")
    text.highlight_regex(r"(?m)^(\$|\d+\.) .*", "bold bright_white")

    console = Console(record=True, width=COLUMNS, file=io.StringIO())
    console.print(text)
    picture = console.export_svg(title="", unique_id="demo")

    # Rich links to a font on another host, and the manual loads nothing from other hosts.
    return re.sub(r"\s*@font-face \{.*?\}| +$", "", picture, flags=re.DOTALL | re.MULTILINE)


def main() -> None:
    output = subprocess.check_output([sys.executable, "-m", "moorage.cli", "demo"], text=True)
    PICTURE.write_text(draw(output))


if __name__ == "__main__":
    main()
