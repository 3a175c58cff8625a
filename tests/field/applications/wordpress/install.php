<?php
// Creates the schema, and an account with a fixed application password.
define('WP_INSTALLING', true);
require __DIR__ . '/config.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';

add_filter('pre_http_request', fn () => new WP_Error('offline'));
$user = wp_install('Blog', 'editor', 'editor@example.com', false, '', 'only-for-tests')['user_id'];
add_filter('random_password', fn () => 'onlyfortests');
WP_Application_Passwords::create_new_application_password($user, ['name' => 'tests']);
