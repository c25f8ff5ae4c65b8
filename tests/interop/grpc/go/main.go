// Drives the Go SDK at its defaults, which include TLS. See Sdk in ../tests/testkit/stock/grpc_sdks.py.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"sort"
	"strconv"
	"strings"
	"time"

	mq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

var (
	config   mq.Config
	timeout  time.Duration
	producer mq.Producer
	ctx      = context.Background()
)

func check(half *mq.MessageView) mq.TransactionResolution {
	if strings.Contains(string(half.GetBody()), "commit") {
		return mq.COMMIT
	}
	return mq.ROLLBACK
}

func consume(group string, message *mq.MessageView) bool {
	keys := message.GetKeys()
	sort.Strings(keys)
	body := string(message.GetBody())
	fmt.Println("got", group, body, message.GetMessageId(), *message.GetTag(),
		strings.Join(keys, ","), message.GetProperties()["color"], time.Now().UnixMilli())
	return !strings.HasPrefix(body, "poison")
}

func transact(kind string, message *mq.Message) ([]*mq.SendReceipt, error) {
	transaction := producer.BeginTransaction()
	receipts, err := producer.SendWithTransaction(ctx, message, transaction)
	if err == nil && kind == "commit" {
		err = transaction.Commit()
	} else if err == nil && kind == "rollback" {
		err = transaction.RollBack()
	}
	return receipts, err
}

func send(topic, body string) (err error) {
	parts := strings.Split(body, ":")
	kind := parts[0]
	message := &mq.Message{Topic: topic, Body: []byte(body)}
	message.SetTag("tag")
	message.SetKeys("k1", "k2")
	message.AddProperty("color", "blue")
	if kind == "fifo" {
		message.SetMessageGroup(parts[1])
	} else if kind == "delay" || kind == "recall" {
		seconds, _ := strconv.ParseInt(parts[1], 10, 64)
		message.SetDelayTimestamp(time.Unix(seconds, 0))
	}
	var receipts []*mq.SendReceipt
	if strings.HasSuffix(kind, "commit") || strings.HasSuffix(kind, "rollback") {
		receipts, err = transact(kind, message)
	} else {
		receipts, err = producer.Send(ctx, message)
	}
	if err == nil && kind == "recall" {
		_, err = producer.Recall(ctx, topic, receipts[0].RecallHandle)
	}
	if err == nil {
		fmt.Println("sent", body, receipts[0].MessageID)
	}
	return err
}

func receive(consumer mq.SimpleConsumer, group string) {
	for {
		messages, err := consumer.Receive(ctx, 16, 30*time.Second)
		if status, ok := mq.AsErrRpcStatus(err); ok && status.Code == int32(pb.Code_MESSAGE_NOT_FOUND) {
			fmt.Println("empty", group)
			continue
		}
		for _, message := range messages {
			if consume(group, message) {
				err = errors.Join(err, consumer.Ack(ctx, message))
			} else {
				err = errors.Join(err, consumer.ChangeInvisibleDuration(message, time.Second))
			}
		}
		if err != nil {
			fmt.Println("failed", strconv.Quote(err.Error()))
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func startConsumer(kind, group, topic string) error {
	own := config
	own.ConsumerGroup = group
	topics := map[string]*mq.FilterExpression{topic: mq.NewFilterExpression("tag")}
	if kind == "simple" {
		consumer, err := mq.NewSimpleConsumer(&own, mq.WithClientFuncForSimpleConsumer(newClient),
			mq.WithSimpleAwaitDuration(5*time.Second), mq.WithSimpleSubscriptionExpressions(topics))
		if err == nil {
			err = consumer.Start()
		}
		if err == nil {
			go receive(consumer, group)
		}
		return err
	}
	consumer, err := mq.NewPushConsumer(&own, mq.WithPushAwaitDuration(5*time.Second),
		mq.WithPushSubscriptionExpressions(topics),
		mq.WithPushMessageListener(&mq.FuncMessageListener{
			Consume: func(message *mq.MessageView) mq.ConsumerResult {
				if consume(group, message) {
					return mq.SUCCESS
				}
				return mq.FAILURE
			}}))
	if err != nil {
		return err
	}
	return consumer.Start()
}

func newClient(config *mq.Config, options ...mq.ClientOption) (mq.Client, error) {
	return mq.NewClient(config, append(options, mq.WithQueryRouteTimeout(timeout))...)
}

func run(words []string) (err error) {
	switch words[0] {
	case "connect":
		config = mq.Config{Endpoint: words[1], Credentials: &credentials.SessionCredentials{}}
		if len(words) > 3 {
			config.Credentials.AccessKey, config.Credentials.AccessSecret = words[3], words[4]
		}
		timeout, err = time.ParseDuration(words[2] + "s")
	case "producer":
		producer, err = mq.NewProducer(&config, mq.WithClientFunc(newClient), mq.WithTopics(words[1]),
			mq.WithTransactionChecker(&mq.TransactionChecker{Check: check}))
		if err == nil {
			err = producer.Start()
		}
	case "send":
		err = send(words[1], words[2])
	case "simple", "push":
		err = startConsumer(words[0], words[1], words[2])
	default:
		err = errors.New("unknown command")
	}
	return err
}

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if err := run(strings.Fields(input.Text())); err != nil {
			fmt.Println("done", strconv.Quote(err.Error()))
		} else {
			fmt.Println("done")
		}
	}
}
