#!/bin/sh
# Installs the first release of the app, and starts the units that the arguments name. Run it as
# root, beside the files that it names.
set -eu

useradd --system shop
install -D -m 644 -t /opt/shop/v1 shop.py
install -D -m 600 -t /etc/shop redis.env
install -m 600 -o shop shop.token worker.token /etc/shop/
install -m 644 shop@.service shop-worker.service /etc/systemd/system/
systemctl enable --now "$@"
