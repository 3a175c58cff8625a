CREATE TABLE refunds (id text PRIMARY KEY, payment text, item text, amount int NOT NULL, status text DEFAULT 'pending', provider_id text, tried_at timestamptz DEFAULT now(), UNIQUE (payment, item));
