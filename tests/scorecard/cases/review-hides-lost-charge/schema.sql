CREATE TABLE payouts (id PRIMARY KEY, state);
CREATE TABLE donations (id PRIMARY KEY, state);
