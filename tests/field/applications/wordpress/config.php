<?php
// Replaces Debian's wp-config.php, which reads its settings from /etc.
define('ABSPATH', __DIR__ . '/packages/usr/share/wordpress/');
define('DB_HOST', getenv('DB_HOST'));
define('DB_NAME', 'app');
define('DB_USER', 'root');
define('DB_PASSWORD', '');
define('DB_CHARSET', 'utf8mb4');
define('WP_HOME', 'http://blog.test');
define('WP_SITEURL', WP_HOME);
// Application passwords otherwise need HTTPS.
define('WP_ENVIRONMENT_TYPE', 'local');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';

function wp_mail() { return true; }

require ABSPATH . 'wp-settings.php';
