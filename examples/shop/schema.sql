-- The app logs in as shop_a or shop_b. To rotate the password, give the unused role a new one, and
-- roll that out. Both roles get their privileges from the shop role.
CREATE ROLE shop;
CREATE ROLE shop_a LOGIN IN ROLE shop;
CREATE ROLE shop_b LOGIN IN ROLE shop;
CREATE DATABASE shop;

\connect shop
CREATE TABLE orders (id uuid PRIMARY KEY, price integer NOT NULL);
GRANT SELECT, INSERT ON orders TO shop;
