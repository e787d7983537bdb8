#!/bin/sh
# Installs and starts nginx, PostgreSQL and Redis. Run it as root, beside the files that it names.
set -eu

install -D -m 644 -t /etc/shop nginx.conf redis.conf
install -m 600 redis.env /etc/shop/
install -m 600 -o www-data web.token /etc/shop/
install -m 600 -o postgres postgres.token /etc/shop/
install -m 600 -o redis redis.token /etc/shop/
install -m 644 shop-web.service shop-postgres.service shop-redis.service /etc/systemd/system/
echo 'host shop +shop samenet scram-sha-256' >>/etc/postgresql/15/main/pg_hba.conf
systemctl enable --now shop-web shop-postgres shop-redis

timeout 60 sh -c 'until pg_isready --quiet; do sleep 1; done'
sudo -iu postgres psql -v ON_ERROR_STOP=1 <schema.sql
