// rocketmq-client-go at its defaults. Built with load.go in the module of ../go.
package main

import (
	"context"
	"fmt"
	"os"
	"sort"
	"strings"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

var (
	resolver = primitive.NewPassthroughResolver(strings.Split(os.Args[1], ";"))
	user     = primitive.Credentials{AccessKey: os.Args[4], SecretKey: os.Args[5]}
)

func consume(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
	for _, message := range messages {
		fmt.Println("got", string(message.Body))
	}
	return consumer.ConsumeSuccess, nil
}

// The client can reverse its list of broker groups whenever a route changes, which would move keys.
type sorted struct{ inner producer.QueueSelector }

func (selector sorted) Select(message *primitive.Message, queues []*primitive.MessageQueue,
	last string) *primitive.MessageQueue {
	own := append([]*primitive.MessageQueue{}, queues...)
	sort.SliceStable(own, func(i, j int) bool { return own[i].BrokerName < own[j].BrokerName })
	return selector.inner.Select(message, own, last)
}

func start(topic string, keyed bool) sender {
	push, err := rocketmq.NewPushConsumer(consumer.WithNsResolver(resolver), consumer.WithCredentials(user),
		consumer.WithGroupName(topic), consumer.WithConsumerOrder(keyed))
	must(err)
	must(push.Subscribe(topic, consumer.MessageSelector{}, consume))
	must(push.Start())
	options := []producer.Option{producer.WithNsResolver(resolver), producer.WithCredentials(user),
		producer.WithGroupName(topic + "-producers")}
	if keyed {
		options = append(options, producer.WithQueueSelector(sorted{producer.NewHashQueueSelector()}))
	}
	client, err := rocketmq.NewProducer(options...)
	must(err)
	must(client.Start())
	return func(body []byte, key string) error {
		message := primitive.NewMessage(topic, body)
		if keyed {
			message.WithShardingKey(key)
		}
		result, err := client.SendSync(context.Background(), message)
		if err == nil && result.Status != primitive.SendOK {
			return fmt.Errorf("status %d", result.Status)
		}
		return err
	}
}

func main() {
	run(map[string]sender{"plain": start(os.Args[2], false), "keyed": start(os.Args[3], true)})
}
