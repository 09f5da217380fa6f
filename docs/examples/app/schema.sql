-- Nodes that start together take turns.
select pg_advisory_xact_lock(1);

create table if not exists users (
    id       uuid primary key default gen_random_uuid(),
    name     text not null unique,
    password bytea not null -- from bcrypt
);

create table if not exists logins (
    secret  bytea primary key, -- the SHA-256 of the cookie's value
    user_id uuid not null references users on delete cascade,
    expires timestamptz not null
);

create table if not exists boards (
    id       uuid primary key default gen_random_uuid(),
    owner_id uuid not null references users on delete cascade,
    title    text not null,
    doc      json -- null until someone draws. Only Weft writes it. jsonb would refuse some text that users paste
);

create table if not exists members (
    user_id    uuid references users on delete cascade,
    board_id   uuid references boards on delete cascade,
    permission text not null check (permission in ('readonly', 'readwrite')),
    primary key (user_id, board_id)
);

-- The instance that may save boards, if there is no Redis. See lock.go.
create table if not exists writer (
    single boolean primary key default true check (single),
    id     text not null
);
