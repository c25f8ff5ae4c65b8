/* Retries a send whose outcome is unknown on the same broker group and queue, with the same serial
 * (common/remoting/sends/serial.h), so that the group stores the message once. Loop thread only. */
#ifndef CLIENT_PRODUCER_REPEAT_H
#define CLIENT_PRODUCER_REPEAT_H

#include "client/producer/producer.h"

/* Adds the serial to the request of an attempt: a new one, or the same if the send is being
 * repeated. */
void repeat_number(struct send *send, struct command *request, char text[SERIAL_TEXT_SIZE]);
/* Starts repeating the send, if that can help. Call it when the last attempt's outcome is
 * unknown. */
void repeat_begin(struct send *send);
/* True if this rejection makes the serial useless; the send is then retried with a new serial. */
bool repeat_on_rejection(struct send *send, const struct command *response);

#endif
