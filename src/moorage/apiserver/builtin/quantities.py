"""Convert quantities to canonical form: `0.5` becomes `500m`, and `1024Mi` becomes `1Gi`.

Invalid values are left for validation to reject.
"""

from decimal import Decimal
from typing import Any

from moorage.core.meta import JsonObject
from moorage.core.quantity import parse_quantity

_DECIMAL = {-9: "n", -6: "u", -3: "m", 0: "", 3: "k", 6: "M", 9: "G", 12: "T", 15: "P", 18: "E"}
"""There is no suffix beyond E. Like kube-apiserver, this stores 1e21 as 1."""
_MOST = (1 << 63) - 1
"""The cap on binary quantities. Decimal ones have none."""
_BINARY = ("", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei")


def canonical(value: Any) -> Any:
    """The canonical text of a quantity; anything else is returned as it is."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        return value
    text = str(value).strip()
    try:
        number = parse_quantity(text)
    except ValueError:
        return value
    if text.endswith("i") and abs(number) >= 1024 and number == int(number):
        return _binary(min(int(number), _MOST))
    return _decimal(number, exponent=any(sign in text for sign in "eE") and not text.endswith("E"))


def _binary(number: int) -> str:
    power = 0
    while number % 1024 == 0 and power < len(_BINARY) - 1:
        number = number // 1024
        power = power + 1
    return f"{number}{_BINARY[power]}"


def _decimal(number: Decimal, *, exponent: bool) -> str:
    if not number:
        return "0"
    scaled = int(number.scaleb(9).to_integral_value(rounding="ROUND_UP"))
    power = -9
    while scaled % 1000 == 0:
        scaled = scaled // 1000
        power = power + 3
    if exponent:
        return f"{scaled}e{power}" if power else str(scaled)
    return f"{scaled}{_DECIMAL.get(power, '')}"


def canonical_values(quantities: JsonObject | None) -> None:
    """Rewrite the values of a resource list in place, in their canonical form."""
    for name, value in (quantities or {}).items():
        quantities[name] = canonical(value)  # type: ignore[index]
