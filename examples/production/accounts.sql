-- Run once on one member, with the passwords of 10-secrets.yaml.
CREATE DATABASE keystone CHARACTER SET utf8mb3;
CREATE USER keystone IDENTIFIED BY '<REPLACE with a new password for the database user keystone>' REQUIRE SSL;
GRANT ALL ON keystone.* TO keystone;

CREATE DATABASE cinder CHARACTER SET utf8mb3;
CREATE USER cinder IDENTIFIED BY '<REPLACE with a new password for the database user cinder>' REQUIRE SSL;
GRANT ALL ON cinder.* TO cinder;

-- HAProxy's health check has no password and no privileges. Replace the network with the one that its pods connect from.
CREATE USER haproxy@'192.0.2.%';
