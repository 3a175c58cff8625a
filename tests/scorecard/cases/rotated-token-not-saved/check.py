from kit import must

assert must("GET", "web/diagnostics")["session_is_saved"], "the stored refresh token is retired"
