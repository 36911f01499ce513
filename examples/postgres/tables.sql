CREATE TABLE offsets (topic text, partition integer, next bigint NOT NULL, epoch text, PRIMARY KEY (topic, partition));
CREATE TABLE orders (value bytea);
CREATE TABLE passed (topic text, partition integer, "offset" bigint, reason text);
