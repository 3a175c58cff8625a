"""The settings of the server and of the tests."""

SECRET_KEY = "example"
ALLOWED_HOSTS = ["web"]
ROOT_URLCONF = "shop.urls"
INSTALLED_APPS = ["shop"]
MIDDLEWARE = ["django.middleware.csrf.CsrfViewMiddleware"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": "db",
        "USER": "postgres",
        "NAME": "postgres",
    }
}
