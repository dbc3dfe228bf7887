"""Values of a claim that Apache must drop because Keystone would misread them, and similar ones that it must keep."""

DROPPED = [
    "lunch;ops", ";", "['ops']", '["ops"]', " ['ops'] ", "(['ops'])", "[u'ops']", "['ops'] # x", "#\n['ops']",
    "\\\n['ops']", "[0]", "[False]", "[set(), 'ops']", "[{}, 'ops']", 'JSON:{"name": "ops"}',
]  # fmt: skip
KEPT = [
    "ops", "lunch,ops", "/lunch/ops", "[EU] sales", "[EU] O'Brien's", "[Team]", "[開発]", "[1] first", "#general", "[]",
    "(old)", '[{"name": "lab", "roles": []}]', '[{"roles": [{"name": "reader"}], "name": "lab"}]',
]  # fmt: skip
