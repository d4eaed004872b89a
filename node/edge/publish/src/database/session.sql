-- What each connection of the publisher sets up, after the schema exists.

-- Each statement looks up a few rows for each of its parameters. The planner cannot know how few.
SET enable_hashjoin = off;
SET enable_mergejoin = off;
SET jit = off;

-- Rows that may replace stored ones are copied into these tables first.
CREATE TEMPORARY TABLE new_reading (LIKE reading) ON COMMIT DELETE ROWS;
CREATE TEMPORARY TABLE new_period (LIKE period) ON COMMIT DELETE ROWS;
CREATE TEMPORARY TABLE new_series (LIKE series) ON COMMIT DELETE ROWS;
