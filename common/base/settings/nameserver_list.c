#include "common/base/settings/nameserver_list.h"

#include "common/base/settings/config_syntax.h"

bool address_list_next(struct slice *rest, struct slice *item)
{
    while (rest->size > 0) {
        size_t size = 0;
        while (size < rest->size && rest->data[size] != ';' && rest->data[size] != ',') {
            size++;
        }
        *item = config_trim(slice_of(rest->data, size));
        *rest = slice_from(*rest, size + (size < rest->size));
        if (item->size > 0) {
            return true;
        }
    }
    return false;
}

/* True if the item is a host without a port. A bare number is a port without a host, so it does not
 * count. */
static bool lacks_port(struct slice item)
{
    size_t digits = 0;
    while (digits < item.size && item.data[digits] >= '0' && item.data[digits] <= '9') {
        digits++;
    }
    return digits < item.size &&
           (memchr(item.data, ':', item.size) == NULL || item.data[item.size - 1] == ']');
}

void nameserver_list_normalize(struct slice typed, struct buf *out)
{
    const char *separator = "";
    for (struct slice item; address_list_next(&typed, &item); separator = ";") {
        buf_printf(out, "%s%.*s%s", separator, SLICE_ARGS(item), lacks_port(item) ? ":9876" : "");
    }
}
