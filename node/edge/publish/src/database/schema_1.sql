-- The first version of the schema. A released version never changes: a later one is a further file.
--
-- `kvarter_store` has the tables, which only their owner can read. `kvarter` and `kvarter_kinds` have the views, which
-- everybody may query, and which show the rows that `kvarter.grants` allows. The search path is `kvarter_store`.

CREATE SCHEMA kvarter;
CREATE SCHEMA kvarter_kinds;
CREATE SCHEMA kvarter_store;
COMMENT ON SCHEMA kvarter IS 'The devices of a town and their history. Begin with the views devices, readings and use.';
COMMENT ON SCHEMA kvarter_kinds IS 'A view for each kind of device, with a column for each property.';
COMMENT ON SCHEMA kvarter_store IS 'The tables behind the views of Kvarter. They may change with any release.';
GRANT USAGE ON SCHEMA kvarter, kvarter_kinds TO PUBLIC;

CREATE TABLE publisher (
    schema_version integer NOT NULL,
    name text,
    town text,
    -- Rises with each start of a publisher, which ends the earlier one.
    generation bigint NOT NULL DEFAULT 0,
    position jsonb,
    write_time timestamptz,
    readings_until timestamptz,
    complete_until timestamptz,
    kept_from timestamptz NOT NULL DEFAULT '-infinity',
    -- The devices from this key on may still have hours about people from before `kept_from`.
    expiring_key bigint
);
INSERT INTO publisher (schema_version) VALUES (0);

CREATE TABLE attribute (
    number smallint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    kind text NOT NULL,
    name text NOT NULL,
    type text NOT NULL,
    unit text,
    summary text NOT NULL,
    description text,
    is_property boolean NOT NULL,
    is_computed boolean NOT NULL,
    about_people boolean NOT NULL,
    is_published boolean NOT NULL,
    UNIQUE (kind, name)
);

CREATE TABLE outdated_view (kind text PRIMARY KEY);

CREATE TABLE device (
    -- The bits of the permanent id.
    key bigint PRIMARY KEY,
    device_id text NOT NULL UNIQUE,
    name text NOT NULL,
    district text NOT NULL,
    kind text NOT NULL,
    title text,
    latitude double precision,
    longitude double precision,
    labels jsonb NOT NULL,
    properties jsonb NOT NULL,
    about_people boolean NOT NULL,
    register_time timestamptz,
    retire_time timestamptz,
    leave_time timestamptz,
    -- A hash of what the publisher last sent, so that an unchanged device is not written again.
    digest bigint
);
CREATE INDEX ON device (name);
CREATE INDEX ON device (kind);

CREATE TYPE quality AS ENUM ('good', 'estimated', 'uncertain', 'out_of_range');

CREATE TABLE reading (
    device bigint NOT NULL,
    time timestamptz NOT NULL,
    value double precision,
    attribute smallint NOT NULL,
    quality quality NOT NULL,
    text text,
    import_id text,
    PRIMARY KEY (device, attribute, time)
) PARTITION BY RANGE (time);

-- The hours of history. Where Kvarter had only summaries by day, a period is a day.
CREATE TABLE period (
    device bigint NOT NULL,
    time timestamptz NOT NULL,
    end_time timestamptz NOT NULL,
    amount double precision,
    mean double precision,
    minimum double precision,
    maximum double precision,
    reading_count integer NOT NULL,
    attribute smallint NOT NULL,
    marks text,
    PRIMARY KEY (device, attribute, time)
) PARTITION BY RANGE (time);

-- The current value of an attribute, and which of its hours may still change.
CREATE TABLE series (
    device bigint NOT NULL,
    time timestamptz,
    value double precision,
    -- The hours from this time on are read again at `due_time`.
    open_from timestamptz,
    due_time timestamptz,
    -- The last hour in which a counter has risen. Its next change may be spread over the time since.
    rest_from timestamptz,
    attribute smallint NOT NULL,
    quality quality,
    text text,
    PRIMARY KEY (device, attribute)
) WITH (fillfactor = 70);

-- The spans that have yet to be read from history.
CREATE TABLE pending (
    id bigint GENERATED ALWAYS AS IDENTITY,
    device bigint NOT NULL,
    -- Empty: all attributes that are not computed.
    attribute text NOT NULL,
    begin_time timestamptz NOT NULL,
    end_time timestamptz NOT NULL,
    cause text NOT NULL,
    is_load boolean NOT NULL,
    attempts integer NOT NULL DEFAULT 0,
    due_time timestamptz NOT NULL DEFAULT '-infinity',
    PRIMARY KEY (is_load, id)
);

-- The erased spans that history has named, and that have been applied.
CREATE TABLE erasure (device bigint, begin_time timestamptz, end_time timestamptz, PRIMARY KEY (device, begin_time, end_time));

-- Alarms and work orders. An alarm has a row for each time that it was raised.
CREATE TABLE record (
    name text NOT NULL,
    begin_time timestamptz NOT NULL,
    kind text NOT NULL,
    device bigint,
    about_people boolean NOT NULL,
    content jsonb NOT NULL,
    -- Free texts stay only while Kvarter has them, since no erasure could reach them afterwards.
    texts jsonb,
    PRIMARY KEY (name, begin_time)
);
CREATE INDEX ON record (name) WHERE texts IS NOT NULL;

CREATE TABLE kvarter.grants (
    reader regrole NOT NULL,
    district text NOT NULL,
    about_people boolean NOT NULL DEFAULT false,
    PRIMARY KEY (reader, district)
);
COMMENT ON TABLE kvarter.grants IS 'Who sees which districts in the views. Without a row here, a role sees nothing.';
COMMENT ON COLUMN kvarter.grants.reader IS 'A role of the database. The grant also applies to its members.';
COMMENT ON COLUMN kvarter.grants.district IS 'The name of a district, or * for all.';
COMMENT ON COLUMN kvarter.grants.about_people IS 'Whether the role also sees data about people there.';

-- Row security without a policy hides all rows, also from a role that is granted every table.
DO $$
DECLARE
    stored regclass;
BEGIN
    FOR stored IN SELECT oid FROM pg_class WHERE relnamespace = 'kvarter_store'::regnamespace AND relkind IN ('r', 'p') LOOP
        EXECUTE format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', stored);
    END LOOP;
    ALTER TABLE kvarter.grants ENABLE ROW LEVEL SECURITY;
END $$;

-- Functions

-- Attaching a partition, unlike creating one in place, does not wait for the queries of readers.
CREATE FUNCTION add_partitions(parent text, times timestamptz[]) RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT SET timezone = 'UTC' AS $$
DECLARE
    month timestamptz;
    part text;
BEGIN
    FOR month IN SELECT DISTINCT date_trunc('month', unnest(times)) LOOP
        part := parent || to_char(month, '_YYYY_MM');
        CONTINUE WHEN to_regclass(part) IS NOT NULL;
        EXECUTE format('CREATE TABLE %I (LIKE %I)', part, parent);
        EXECUTE format('ALTER TABLE %I ENABLE ROW LEVEL SECURITY', part);
        EXECUTE format('ALTER TABLE %I ATTACH PARTITION %I FOR VALUES FROM (%L) TO (%L)',
            parent, part, month, month + interval '1 month');
    END LOOP;
END $$;

-- Deletes some of what is older than the month `days` ago, by the clocks of both the cluster and the database. Returns the
-- begin of that month, and whether more remains to be deleted.
CREATE FUNCTION expire(cluster_time timestamptz, days integer, OUT cutoff timestamptz, OUT has_more boolean)
LANGUAGE plpgsql SET search_path FROM CURRENT SET timezone = 'UTC' SET lock_timeout = '1s' AS $$
DECLARE
    part regclass;
    keys bigint[];
BEGIN
    cutoff := date_trunc('month', least(cluster_time, now()) - make_interval(days => days));
    IF cutoff <> (SELECT kept_from FROM publisher) THEN
        FOR part IN
            SELECT oid FROM pg_class JOIN pg_inherits ON inhrelid = oid
            WHERE inhparent = 'reading'::regclass AND relname < 'reading' || to_char(cutoff, '_YYYY_MM')
        LOOP
            EXECUTE format('DROP TABLE %s', part);
        END LOOP;
        UPDATE publisher SET kept_from = cutoff, expiring_key = (SELECT min(key) FROM device);
    ELSE
        keys := ARRAY(SELECT key FROM device WHERE key >= (SELECT expiring_key FROM publisher) ORDER BY key LIMIT 200);
        DELETE FROM period USING device JOIN attribute USING (kind)
        WHERE key = ANY (keys) AND (device.about_people OR attribute.about_people)
            AND period.device = key AND period.attribute = number AND period.time < cutoff;
        DELETE FROM series USING device
        WHERE key = ANY (keys) AND coalesce(retire_time, leave_time) IS NOT NULL AND series.device = key AND series.time < cutoff;
        UPDATE publisher SET expiring_key = (SELECT min(key) FROM device WHERE key > keys[cardinality(keys)]);
    END IF;
    has_more := (SELECT expiring_key IS NOT NULL FROM publisher);
EXCEPTION WHEN lock_not_available THEN
    -- A reader's query is running. A later call tries again.
    has_more := false;
END $$;

-- No erasure reaches the free texts of a device that is retired or has left the selection.
CREATE FUNCTION without_texts(of_kind text, properties jsonb) RETURNS jsonb LANGUAGE sql STABLE
RETURN properties - ARRAY(SELECT name FROM attribute WHERE kind = of_kind AND type IN ('text', 'list'));

-- Describes a view and its columns, and lets everybody query it. `own` has the comments that only this view needs.
CREATE FUNCTION publish_view(view regclass, purpose text, own jsonb DEFAULT '{}') RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    comments jsonb := jsonb_build_object(
        'device_id', 'The id that the device keeps for life. Join on this, since names change and are reused.',
        'device', 'The present name of the device, as DISTRICT/DEVICE.',
        'district', 'The district in which the device is now.',
        'kind', 'The kind of the device, such as heat_meter.',
        'title', 'The display name. A retired device has none.',
        'latitude', 'Degrees north, WGS 84.',
        'longitude', 'Degrees east, WGS 84.',
        'labels', 'The labels by name. Read one as labels->>''street''.',
        'retire_time', 'When the device was retired. NULL while it is registered.',
        'attribute', 'What is measured or computed. The view attributes describes it.',
        'time', 'When the value was observed.',
        'value', 'The value, if it is a number.',
        'text', 'The value, if it is no number. A boolean is true or false, and a position is LATITUDE,LONGITUDE.',
        'unit', 'The symbol of the unit, such as kWh.',
        'quality', 'good, estimated, uncertain or out_of_range. The last two count in no use and in no mean.',
        'is_computed', 'Whether a formula computes the attribute.',
        'begin_time', 'When the interval begins.',
        'end_time', 'When the interval ends. It excludes this time.'
    ) || own;
    column_name text;
BEGIN
    EXECUTE format('GRANT SELECT ON %s TO PUBLIC', view);
    EXECUTE format('COMMENT ON VIEW %s IS %L', view, purpose);
    FOR column_name IN SELECT attname FROM pg_attribute WHERE attrelid = view LOOP
        EXECUTE format('COMMENT ON COLUMN %s.%I IS %L', view, column_name, comments->>column_name);
    END LOOP;
END $$;

-- A new property becomes the last column, so the views that readers have built on a kind's view stay valid.
CREATE FUNCTION update_kind_views() RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT SET lock_timeout = '100ms' AS $$
DECLARE
    fixed text[] := '{device_id, device, district, title, latitude, longitude, labels, retire_time}';
    outdated text;
    columns text;
    comments jsonb;
    view text;
    definition text;
BEGIN
    FOR outdated IN SELECT kind FROM outdated_view WHERE EXISTS (SELECT FROM device WHERE kind = outdated_view.kind) LOOP
        SELECT
            string_agg(format(', (properties->>%L)::%s AS %I', name, sql_type, heading), '' ORDER BY number),
            coalesce(jsonb_object_agg(heading, concat_ws(' ', coalesce(description, name || '.'), 'In ' || unit || '.')), '{}')
        INTO columns, comments
        FROM attribute,
            concat(CASE WHEN name = ANY (fixed) THEN 'property:' END, name) AS heading,
            concat(CASE
                WHEN type = 'number' THEN 'double precision'
                WHEN type = 'integer' THEN 'bigint'
                WHEN type = 'boolean' THEN 'boolean'
                WHEN type = 'time' THEN 'timestamptz'
                WHEN type IN ('point', 'list', 'geometry') THEN 'jsonb'
                ELSE 'text'
            END) AS sql_type
        WHERE kind = outdated AND is_property;
        view := format('kvarter_kinds.%I', outdated);
        definition := format('CREATE OR REPLACE VIEW %s AS SELECT %s%s FROM kvarter.devices WHERE kind = %L',
            view, array_to_string(fixed, ', '), columns, outdated);
        BEGIN
            BEGIN
                EXECUTE definition;
            EXCEPTION WHEN invalid_table_definition THEN
                -- A property has got another type, or is none any more.
                EXECUTE format('DROP VIEW %s', view);
                EXECUTE definition;
            END;
            PERFORM publish_view(view::regclass, format('The devices of the kind %s, with their properties.', outdated), comments);
            DELETE FROM outdated_view WHERE kind = outdated;
        EXCEPTION WHEN lock_not_available OR dependent_objects_still_exist THEN
            -- A reader's query or view is in the way. The next call tries again.
        END;
    END LOOP;
END $$;

-- Views
--
-- Each view first asks whether the reader has any grant. Without one, no table is scanned.

CREATE VIEW own_grants WITH (security_barrier) AS
SELECT district, about_people FROM kvarter.grants WHERE pg_has_role(reader, 'USAGE')
UNION ALL
SELECT '*', true FROM pg_namespace WHERE nspname = 'kvarter_store' AND pg_has_role(nspowner, 'USAGE');

CREATE VIEW kvarter.devices WITH (security_barrier) AS
SELECT device_id, name AS device, district, kind, title, latitude, longitude, labels, properties, about_people,
    register_time, retire_time, leave_time
FROM device
WHERE EXISTS (TABLE own_grants) AND EXISTS (
    SELECT FROM own_grants own WHERE own.district IN ('*', device.district) AND (own.about_people OR NOT device.about_people)
);
SELECT publish_view('kvarter.devices', 'All devices, also the retired ones.', jsonb_build_object(
    'properties', 'The properties by name. The view of the kind in the schema kvarter_kinds has a column for each.',
    'about_people', 'Whether the readings of the device can tell how people live.',
    'register_time', 'When the device was registered.',
    'leave_time', 'When the device was found to have left the selection of the publisher. It has no later readings here.'
));

CREATE VIEW kvarter.device_references AS
SELECT devices.device_id, devices.device, attribute.name AS property, properties->>attribute.name AS target, (
    SELECT device_id FROM kvarter.devices target WHERE target.device = devices.properties->>attribute.name
    ORDER BY retire_time DESC NULLS FIRST LIMIT 1
) AS target_id
FROM kvarter.devices JOIN attribute USING (kind)
WHERE attribute.type = 'reference' AND properties ? attribute.name;
SELECT publish_view('kvarter.device_references', 'Which device refers to which, such as a meter to its building.', jsonb_build_object(
    'property', 'The property that has the reference, such as building.',
    'target', 'The name of the device to which it refers.',
    'target_id', 'The id of that device. NULL if you cannot see it.'
));

CREATE VIEW kvarter.attributes WITH (security_barrier) AS
SELECT kind, name AS attribute, type, unit, summary, is_property, is_computed, description
FROM attribute
WHERE EXISTS (SELECT FROM kvarter.devices WHERE devices.kind = attribute.kind)
    AND EXISTS (SELECT FROM own_grants own WHERE own.about_people OR NOT attribute.about_people);
SELECT publish_view('kvarter.attributes', 'What the devices of each kind measure, compute and state.', jsonb_build_object(
    'attribute', 'The name of the attribute.',
    'type', 'number, integer, boolean, text, enum, time, reference, point, list or geometry.',
    'summary', 'counter, amount and balance are in the view use. mean, decibel and direction are in hourly_means. state is in neither.',
    'is_property', 'Whether it is a fact about the device that people set, such as a floor area.',
    'description', 'What it means, or its formula.'
));

-- A barrier lets only simple conditions through, so each view of history has the names by which readers select. This one
-- also keeps hidden devices from being joined with their readings, whose number EXPLAIN ANALYZE would show.
CREATE VIEW visible_series WITH (security_barrier) AS
SELECT key, number, device_id, device.name AS device, district, kind, attribute.name AS attribute, unit, is_computed,
    coalesce(retire_time, leave_time) IS NULL AS is_current
FROM device JOIN attribute USING (kind)
WHERE EXISTS (TABLE own_grants) AND EXISTS (
    SELECT FROM own_grants own
    WHERE own.district IN ('*', device.district) AND (own.about_people OR NOT (device.about_people OR attribute.about_people))
);

CREATE VIEW kvarter.current_values WITH (security_barrier) AS
SELECT device_id, visible.device, district, kind, visible.attribute, time, value, text, unit, quality::text, is_computed
FROM series JOIN visible_series visible ON key = series.device AND number = series.attribute
WHERE EXISTS (TABLE own_grants) AND is_current AND time IS NOT NULL;
SELECT publish_view('kvarter.current_values', 'The newest value of each attribute of each registered device, however old it is.');

CREATE VIEW kvarter.readings WITH (security_barrier) AS
SELECT device_id, visible.device, district, kind, visible.attribute, time, value, text, unit, quality::text, is_computed
FROM reading JOIN visible_series visible ON key = reading.device AND number = reading.attribute
WHERE EXISTS (TABLE own_grants);
SELECT publish_view('kvarter.readings',
    'All readings and results of formulas, after corrections. For a meter, sum the view use instead of subtracting counts.');

CREATE VIEW kvarter.use WITH (security_barrier) AS
SELECT device_id, visible.device, district, kind, visible.attribute, time AS begin_time, end_time, amount, unit, marks, is_computed
FROM period JOIN visible_series visible ON key = period.device AND number = period.attribute
WHERE EXISTS (TABLE own_grants) AND mean IS NULL;
SELECT publish_view('kvarter.use',
    'What each counter has counted in each hour, or in each day for very old times. The intervals never overlap.', jsonb_build_object(
    'amount', 'The use in the interval, without resets and false readings. NULL if it is unknown.',
    'marks', 'What was unusual, as words with spaces between them, such as estimated or missing.'
));

CREATE VIEW kvarter.hourly_means WITH (security_barrier) AS
SELECT device_id, visible.device, district, kind, visible.attribute, time AS begin_time, end_time, mean, minimum, maximum, unit,
    reading_count, is_computed
FROM period JOIN visible_series visible ON key = period.device AND number = period.attribute
WHERE EXISTS (TABLE own_grants) AND mean IS NOT NULL;
SELECT publish_view('kvarter.hourly_means', 'The mean of each measured or computed number in each hour.', jsonb_build_object(
    'mean', 'The mean, weighted by the time for which each value held.',
    'minimum', 'The lowest value that held in the hour.',
    'maximum', 'The highest value that held in the hour.',
    'reading_count', 'The readings that were observed in the hour. With 0, an earlier value still held.'
));

CREATE VIEW visible_records WITH (security_barrier) AS
SELECT record.*, device_id, device.name AS device_name, place.district
FROM record LEFT JOIN device ON key = record.device,
    LATERAL (SELECT coalesce(device.district, split_part(record.name, '/', 1)) AS district) AS place
WHERE EXISTS (TABLE own_grants) AND EXISTS (
    SELECT FROM own_grants own
    WHERE own.district IN ('*', place.district) AND (own.about_people OR NOT coalesce(device.about_people, record.about_people))
);

CREATE VIEW kvarter.alarms AS
SELECT name AS alarm, device_id, device_name AS device, district, content->>'rule' AS rule, content->>'severity' AS severity,
    begin_time AS raise_time, (content->>'acknowledgedAt')::timestamptz AS acknowledge_time,
    (content->>'clearedAt')::timestamptz AS clear_time, texts->>'description' AS description, texts->>'note' AS note
FROM visible_records WHERE kind = 'alarm';
SELECT publish_view('kvarter.alarms', 'Each time that an alarm was raised. Alarms without a single device are in the district city.', jsonb_build_object(
    'alarm', 'The name of the alarm, which is the same each time that it is raised.',
    'rule', 'The rule or the formula that has raised it.',
    'severity', 'informational, low, medium, high or critical.',
    'raise_time', 'When it was raised.',
    'acknowledge_time', 'When somebody acknowledged it.',
    'clear_time', 'When its condition ended. NULL while it is active.',
    'description', 'What is wrong. NULL once Kvarter no longer has the text.',
    'note', 'The comment of an operator. NULL once Kvarter no longer has the text.'
));

CREATE VIEW kvarter.work_orders AS
SELECT name AS work_order, device_id, device_name AS device, district, content->>'status' AS status, begin_time AS open_time,
    (content->>'expectedBy')::timestamptz AS due_time, (content->>'visitedAt')::timestamptz AS visit_time,
    texts->>'description' AS description
FROM visible_records WHERE kind = 'work_order';
SELECT publish_view('kvarter.work_orders', 'What people were asked to do in the street.', jsonb_build_object(
    'work_order', 'The name of the work order.',
    'status', 'open, acknowledged, done, dismissed or withdrawn.',
    'open_time', 'When it was opened.',
    'due_time', 'When it should be done.',
    'visit_time', 'When the crew marked it as done or inaccessible.',
    'description', 'What is to be done. NULL once Kvarter no longer has the text.'
));

CREATE VIEW kvarter.status AS
SELECT complete_until, readings_until, (SELECT count(*) FROM pending) AS pending_count, write_time FROM publisher;
SELECT publish_view('kvarter.status', 'How current the data is.', jsonb_build_object(
    'complete_until', 'All views have what Kvarter stored before this time. NULL until the first load has ended.',
    'readings_until', 'The new readings that Kvarter stored before this time have arrived.',
    'pending_count', 'The spans of history that have yet to be loaded or corrected.',
    'write_time', 'When the publisher last wrote. It does so every few seconds while it runs.'
));
