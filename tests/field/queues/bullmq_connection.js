// The options of the connection to Redis. After a failover, the old primary refuses writes until its client reconnects.
export const connection = { host: "db", reconnectOnError: (error) => error.message.includes("READONLY") };
