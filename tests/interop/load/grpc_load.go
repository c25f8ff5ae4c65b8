// The Go gRPC SDK at its defaults. Built with load.go in the module of ../grpc/go.
package main

import (
	"context"
	"fmt"
	"os"

	mq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
)

func config(group string) *mq.Config {
	return &mq.Config{Endpoint: os.Args[1], ConsumerGroup: group,
		Credentials: &credentials.SessionCredentials{AccessKey: os.Args[4], AccessSecret: os.Args[5]}}
}

func consume(message *mq.MessageView) mq.ConsumerResult {
	fmt.Println("got", string(message.GetBody()))
	return mq.SUCCESS
}

func start(topic string, keyed bool) sender {
	push, err := mq.NewPushConsumer(config(topic),
		mq.WithPushSubscriptionExpressions(map[string]*mq.FilterExpression{topic: mq.SUB_ALL}),
		mq.WithPushMessageListener(&mq.FuncMessageListener{Consume: consume}))
	must(err)
	must(push.Start())
	producer, err := mq.NewProducer(config(""), mq.WithTopics(topic))
	must(err)
	must(producer.Start())
	return func(body []byte, key string) error {
		message := &mq.Message{Topic: topic, Body: body}
		if keyed {
			message.SetMessageGroup(key)
		}
		_, err := producer.Send(context.Background(), message)
		return err
	}
}

func main() {
	run(map[string]sender{"plain": start(os.Args[2], false), "keyed": start(os.Args[3], true)})
}
