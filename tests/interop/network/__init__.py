"""Host names, proxies, floating addresses and cut links."""
