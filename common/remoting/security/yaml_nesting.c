#include "common/remoting/security/yaml_nesting.h"

#include "common/base/check.h"

#include <yaml.h>

size_t yaml_line_nested_too_deeply(struct slice text)
{
    yaml_parser_t parser;
    yaml_event_t event;
    size_t depth = 0;
    size_t line = 0;
    bool more = text.size > 0;
    ASSERT(yaml_parser_initialize(&parser) == 1);
    if (more) {
        yaml_parser_set_input_string(&parser, text.data, text.size);
    }
    while (more && yaml_parser_parse(&parser, &event) == 1) {
        depth += event.type == YAML_SEQUENCE_START_EVENT || event.type == YAML_MAPPING_START_EVENT;
        depth -= event.type == YAML_SEQUENCE_END_EVENT || event.type == YAML_MAPPING_END_EVENT;
        line = depth > YAML_NESTING_MAX ? event.start_mark.line + 1 : 0;
        more = line == 0 && event.type != YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    return line;
}
