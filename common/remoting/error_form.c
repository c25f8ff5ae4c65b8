#include "common/remoting/error_form.h"

#include "common/remoting/codes.h"

enum { VERSION_4_ABOUT = 200, VERSION_5_0_0 = 413 };

/* The clients for Node.js pose as Java client 3. */
static bool is_from_node(const struct command *request)
{
    return request->language == LANGUAGE_JAVA && request->version < VERSION_4_ABOUT;
}

bool commit_is_one_way(const struct command *request)
{
    return command_is_oneway(request) || request->language == LANGUAGE_GO || is_from_node(request);
}

enum error_form error_form_of(const struct command *request)
{
    // Go takes any response for success, and commits past the message. A remark is an agent's
    // serial.
    if (request->code == REQUEST_CONSUMER_SEND_MSG_BACK) {
        return request->language == LANGUAGE_GO && request->remark.size == 0 ? ERROR_WITHHELD
                                                                             : ERROR_PLAIN;
    }
    // Go takes an error for a group without members, and drops its queues in all broker groups.
    if (request->code == REQUEST_GET_CONSUMER_LIST_BY_GROUP && request->language == LANGUAGE_GO) {
        return ERROR_WITHHELD_IF_BRIEF;
    }
    if (request->code != REQUEST_QUERY_CONSUMER_OFFSET) {
        return ERROR_PLAIN;
    }
    // These take an error for "no offset", and skip to the end. C++ and Node.js do so after a
    // timeout too, and Java's lite pull consumer would keep a negative offset for ever.
    if (request->language == LANGUAGE_CPP || is_from_node(request)) {
        return ERROR_AS_OFFSET;
    }
    return request->language == LANGUAGE_JAVA && request->version < VERSION_5_0_0
               ? ERROR_WITHHELD_BUT_NONE
               : ERROR_PLAIN;
}

bool error_form_apply(enum error_form form, struct command *response)
{
    if (form == ERROR_PLAIN || response->code == RESPONSE_SUCCESS) {
        return true;
    }
    if (form == ERROR_WITHHELD) {
        return command_find(response, FIELD_NO_MESSAGE, &(struct slice){});
    }
    if (form == ERROR_WITHHELD_IF_BRIEF) {
        return response->code != RESPONSE_SERVICE_NOT_AVAILABLE &&
               response->code != RESPONSE_SYSTEM_BUSY;
    }
    if (response->code == RESPONSE_QUERY_NOT_FOUND) {
        return true;
    }
    if (form == ERROR_AS_OFFSET) {
        response->code = RESPONSE_SUCCESS;
        response->field_count = 0;
        command_add(response, "offset", slice_text("-2")); // Their own sign of a failed lookup.
    }
    return form == ERROR_AS_OFFSET;
}
