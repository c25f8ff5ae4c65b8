/* A send whose outcome is unknown stays with its broker group and queue, and repeats its serial
 * (common/remoting/sends/serial.h) there. Loop thread only. */
#ifndef CLIENT_PRODUCER_REPEAT_H
#define CLIENT_PRODUCER_REPEAT_H

#include "client/producer/producer.h"

/* Numbers the request of an attempt. */
void repeat_number(struct send *send, struct command *request, char text[SERIAL_TEXT_SIZE]);
/* The outcome of the last attempt is unknown. */
void repeat_begin(struct send *send);
/* True if the serial is of no more use after this rejection; the send then goes on under a new one.
 */
bool repeat_on_rejection(struct send *send, const struct command *response);

#endif
