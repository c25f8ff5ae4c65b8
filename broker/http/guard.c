#include "broker/http/guard.h"

#include <arpa/inet.h>
#include <strings.h>

#define SEPARATORS ";, \t"

static bool next_name(const char **rest, struct slice *name)
{
    *rest += strspn(*rest, SEPARATORS);
    *name = slice_of(*rest, strcspn(*rest, SEPARATORS));
    *rest += name->size;
    return name->size > 0;
}

enum status guard_check(const struct settings *settings)
{
    const char *rest = config_text(settings->config, "httpAllowedHosts");
    for (struct slice name; next_name(&rest, &name);) {
        struct host host;
        if (host_parse_name(name, 1, &host) != STATUS_OK) {
            return config_reject(settings->config, "httpAllowedHosts",
                                 "use host names without scheme, port or wildcard");
        }
    }
    return STATUS_OK;
}

/* Extracts the Host header without its port and brackets. It avoids host_parse(), which would keep
 * every name that a client sends in memory. */
static void host_name(const struct http_request *request, char name[HOST_TEXT_SIZE])
{
    const char *host = http_header(request, "Host");
    host = host == NULL ? "" : host;
    bool bracket = host[0] == '[';
    host += bracket;
    snprintf(name, HOST_TEXT_SIZE, "%.*s", (int)strcspn(host, bracket ? "]" : ":"), host);
}

static bool is_address(const char *name)
{
    struct in6_addr address;
    return inet_pton(AF_INET, name, &address) == 1 || inet_pton(AF_INET6, name, &address) == 1;
}

bool guard_host(const struct settings *settings, const struct http_request *request,
                struct http_response *response)
{
    const struct group_settings *group = &settings->base;
    const char *const lists[] = {
        "localhost",
        group_settings_member(group, settings->node_id)->client_host.name,
        group->external_host.name,
        group->stable_host.name,
        config_text(settings->config, "httpAllowedHosts"),
    };
    char name[HOST_TEXT_SIZE];
    host_name(request, name);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const char *rest = lists[i];
        for (struct slice known; rest != NULL && next_name(&rest, &known);) {
            if (known.size == strlen(name) &&
                strncasecmp(name, (const char *)known.data, known.size) == 0) {
                return true;
            }
        }
    }
    return is_address(name) ||
           http_fail(response, HTTP_MISDIRECTED,
                     "the console is not served as \"%s\"; add it to httpAllowedHosts, in a "
                     "container with -e RAFTMQ_HTTP_ALLOWED_HOSTS=%s",
                     name, name);
}

static bool same_origin(const struct http_request *request)
{
    const char *site = http_header(request, "Sec-Fetch-Site");
    const char *origin = http_header(request, "Origin");
    const char *host = http_header(request, "Host");
    if (site != NULL) {
        return strcmp(site, "same-origin") == 0 || strcmp(site, "none") == 0;
    }
    const char *authority = origin == NULL ? NULL : strstr(origin, "://");
    return origin == NULL ||
           (authority != NULL && host != NULL && strcasecmp(authority + 3, host) == 0);
}

bool guard_origin(const struct http_request *request, struct http_response *response)
{
    const char *type = http_header(request, "Content-Type");
    if (!same_origin(request)) {
        return http_fail(response, HTTP_FORBIDDEN, "cross-origin requests are not allowed");
    }
    // Require JSON for a POST. A browser sends that type to another origin only after a preflight
    // request, which is never granted.
    if (request->post &&
        (type == NULL || strncasecmp(type, HTTP_TYPE_JSON, strlen(HTTP_TYPE_JSON)) != 0 ||
         strchr("; ", type[strlen(HTTP_TYPE_JSON)]) == NULL)) {
        return http_fail(response, HTTP_UNSUPPORTED_TYPE, "send Content-Type: " HTTP_TYPE_JSON);
    }
    return true;
}

bool guard_trusts(const struct settings *settings, const struct http_request *request)
{
    bool proxied = http_header(request, "Forwarded") != NULL ||
                   http_header(request, "X-Forwarded-For") != NULL ||
                   http_header(request, "X-Real-IP") != NULL;
    return (request->loopback && !proxied) || config_boolean(settings->config, "httpRemoteAccess");
}
