#include "common/remoting/json_text.h"

#include "common/base/decimal.h"

void json_put_number(struct buf *out, int64_t value)
{
    char text[DECIMAL_SIZE_MAX];
    buf_put(out, text, decimal_format(value, text));
}

static void separate(struct json_writer *writer)
{
    if (writer->comma) {
        buf_put_u8(writer->out, ',');
    }
    writer->comma = true;
}

void json_begin(struct json_writer *writer, char bracket)
{
    separate(writer);
    buf_put_u8(writer->out, (uint8_t)bracket);
    writer->comma = false;
}

void json_end(struct json_writer *writer, char bracket)
{
    buf_put_u8(writer->out, (uint8_t)bracket);
    writer->comma = true;
}

void json_key(struct json_writer *writer, const char *name)
{
    json_key_slice(writer, slice_text(name));
}

void json_key_slice(struct json_writer *writer, struct slice name)
{
    separate(writer);
    json_put_string(writer->out, name);
    json_key_was_object(writer);
}

void json_key_was_object(struct json_writer *writer)
{
    buf_put_u8(writer->out, ':');
    writer->comma = false;
}

void json_text(struct json_writer *writer, struct slice text)
{
    separate(writer);
    json_put_string(writer->out, text);
}

void json_int(struct json_writer *writer, int64_t value)
{
    separate(writer);
    json_put_number(writer->out, value);
}

void json_bool(struct json_writer *writer, bool value)
{
    json_raw(writer, slice_text(value ? "true" : "false"));
}

void json_double(struct json_writer *writer, double value)
{
    separate(writer);
    buf_printf(writer->out, "%.1f", value);
}

void json_raw(struct json_writer *writer, struct slice text)
{
    separate(writer);
    buf_put_slice(writer->out, text);
}

void json_member_text(struct json_writer *writer, const char *name, struct slice text)
{
    json_key(writer, name);
    json_text(writer, text);
}

void json_member_int(struct json_writer *writer, const char *name, int64_t value)
{
    json_key(writer, name);
    json_int(writer, value);
}

void json_member_bool(struct json_writer *writer, const char *name, bool value)
{
    json_key(writer, name);
    json_bool(writer, value);
}
