"""The production example on clusters of Galera, RabbitMQ and memcached."""
