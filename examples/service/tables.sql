CREATE TABLE ledger (id bigint PRIMARY KEY, cents integer NOT NULL);
CREATE TABLE shipments (id bigint PRIMARY KEY);
