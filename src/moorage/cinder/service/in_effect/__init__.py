"""Keep the image, connections and backup target in effect until the declared ones have passed their test."""
