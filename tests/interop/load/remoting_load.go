// rocketmq-client-go at its defaults. Built with load.go in the module of ../go.
package main

import (
	"context"
	"fmt"
	"os"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

var (
	resolver = primitive.NewPassthroughResolver(strings.Split(os.Args[1], ";"))
	user     = primitive.Credentials{AccessKey: os.Args[4], SecretKey: os.Args[5]}
)

func report(way string, messages []*primitive.MessageExt) {
	for _, message := range messages {
		fmt.Println("got", string(message.Body), way)
	}
}

func consumerOptions(group string) []consumer.Option {
	return []consumer.Option{consumer.WithNsResolver(resolver), consumer.WithCredentials(user),
		consumer.WithGroupName(group)}
}

func startPush(way, group, topic string, more ...consumer.Option) {
	push, err := rocketmq.NewPushConsumer(append(consumerOptions(group), more...)...)
	must(err)
	must(push.Subscribe(topic, consumer.MessageSelector{},
		func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			report(way, messages)
			return consumer.ConsumeSuccess, nil
		}))
	must(push.Start())
}

func startPull(group, topic string) {
	pull, err := rocketmq.NewPullConsumer(consumerOptions(group)...)
	must(err)
	must(pull.Subscribe(topic, consumer.MessageSelector{}))
	must(pull.Start())
	go func() {
		for {
			if batch, err := pull.Poll(context.Background(), 5*time.Second); err == nil {
				report("pull", batch.GetMsgList())
				pull.ACK(context.Background(), batch, consumer.ConsumeSuccess)
			}
		}
	}()
}

// The client can reverse its list of broker groups whenever a route changes, which would move keys.
type sorted struct{ inner producer.QueueSelector }

func (selector sorted) Select(message *primitive.Message, queues []*primitive.MessageQueue,
	last string) *primitive.MessageQueue {
	own := append([]*primitive.MessageQueue{}, queues...)
	sort.SliceStable(own, func(i, j int) bool { return own[i].BrokerName < own[j].BrokerName })
	return selector.inner.Select(message, own, last)
}

func producerOptions(topic string) []producer.Option {
	return []producer.Option{producer.WithNsResolver(resolver), producer.WithCredentials(user),
		producer.WithGroupName(topic + "-producers")}
}

func check(result *primitive.SendResult, err error) error {
	if err == nil && result.Status != primitive.SendOK {
		return fmt.Errorf("status %d", result.Status)
	}
	return err
}

func start(topic string, keyed bool) sender {
	way, options := "push", producerOptions(topic)
	if keyed {
		way = "orderly"
		options = append(options, producer.WithQueueSelector(sorted{producer.NewHashQueueSelector()}))
	}
	startPush(way, topic, topic, consumer.WithConsumerOrder(keyed))
	client, err := rocketmq.NewProducer(options...)
	must(err)
	must(client.Start())
	return func(body []byte, key string) error {
		message := primitive.NewMessage(topic, body)
		if keyed {
			message.WithShardingKey(key)
		}
		return check(client.SendSync(context.Background(), message))
	}
}

// The outcomes of local transactions, by body.
type ledger struct{ sync.Map }

func (outcomes *ledger) ExecuteLocalTransaction(half *primitive.Message) primitive.LocalTransactionState {
	time.Sleep(80 * time.Millisecond)
	outcomes.Store(string(half.Body), primitive.CommitMessageState)
	return primitive.CommitMessageState
}

func (outcomes *ledger) CheckLocalTransaction(half *primitive.MessageExt) primitive.LocalTransactionState {
	fmt.Println("checked", string(half.Body))
	if outcome, known := outcomes.Load(string(half.Body)); known {
		return outcome.(primitive.LocalTransactionState)
	}
	return primitive.UnknowState
}

func startTransactions(topic string) sender {
	outcomes := &ledger{}
	client, err := rocketmq.NewTransactionProducer(outcomes, producerOptions(topic)...)
	must(err)
	must(client.Start())
	return func(body []byte, _ string) error {
		defer outcomes.LoadOrStore(string(body), primitive.RollbackMessageState)
		result, err := client.SendMessageInTransaction(context.Background(), primitive.NewMessage(topic, body))
		if err != nil {
			return err
		}
		return check(result.SendResult, nil)
	}
}

func main() {
	plain, senders := os.Args[2], map[string]sender{}
	if transactions != "" {
		// First, because only the first producer of a process gets check-backs.
		senders["transaction"] = startTransactions(transactions)
	}
	for _, way := range strings.Fields(os.Getenv("LOAD_WAYS")) {
		switch way {
		case "commit":
			startPush(way, transactions, transactions)
		case "broadcast":
			startPush(way, plain+"-broadcast", plain, consumer.WithConsumerModel(consumer.BroadCasting))
		case "pull":
			startPull(plain+"-pull", plain)
		}
	}
	senders["plain"], senders["keyed"] = start(plain, false), start(os.Args[3], true)
	run(senders)
}
