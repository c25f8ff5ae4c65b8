"""Images, container runtimes and Kubernetes."""
