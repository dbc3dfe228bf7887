#!/bin/bash
# Stop the host and delete its files. The cached tree stays.
. "$(dirname "$0")/common.sh"
power_off
rm -rf --one-file-system "$STATE"
