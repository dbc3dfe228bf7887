"""Run an access review, and write its report for each kind of reader."""
