"""follow.py LIBRARY HOST:PORT USER PASSWORD KEY: keeps a key on a lease of 20 s, and prints the values of KEY. LIBRARY is etcd3 or patroni."""
import sys
import time

library, endpoint, user, password, key = sys.argv[1:]


def say(text):
    print(text, flush=True)


def with_etcd3():
    import etcd3

    def on_response(response):
        if isinstance(response, Exception):
            return say(f"ended: {response.details()}")
        for event in response.events:
            say(event.value.decode())

    host, port = endpoint.split(":")
    # This library fails if it has a password while authentication is off.
    client = etcd3.client(host, int(port), user=user or None, password=password or None)
    # It sends the token twice, once as call credentials, which today's gRPC allows only with TLS.
    client.call_credentials = client.watcher._credentials = None
    lease = client.lease(20)
    client.put("/service/leases/python", "", lease)
    client.add_watch_callback(key, on_response)
    say("created")
    while True:
        time.sleep(1)
        try:
            lease.refresh()
        except Exception as error:
            print(error, file=sys.stderr)


def with_patroni():
    """Does what Patroni's main loop does with its store. It reads a cache, which its watch keeps current."""
    from patroni.dcs.etcd3 import Etcd3

    # Without use_proxies, Patroni 3.0 lists the members before it logs in, which etcd 3.7 and Keel reject.
    options = {"ttl": 20, "loop_wait": 1, "retry_timeout": 5, "use_proxies": True}
    store = Etcd3({"scope": "app", "name": "patroni", "host": endpoint, "username": user, "password": password, **options})
    shown = None
    store.touch_member({})
    say("created")
    while True:
        time.sleep(0.2)
        try:
            seen = store.get_cluster().initialize
            store.touch_member({})
        except Exception as error:
            seen = f"ended: {error}"
        if seen != shown:
            say(shown := seen)


with_patroni() if library == "patroni" else with_etcd3()
