"""Change a cloud at random, as its administrators do by hand."""


def change_by_hand(rng, cloud):
    objects = cloud.federated
    for item in (*list(cloud.domains.values())[1:], *objects.providers.values()):
        if rng.random() < 0.15:
            item["enabled"] = False

    for table in (objects.grants, objects.protocols, cloud.configs):
        if rng.random() < 0.1:
            table.clear()
