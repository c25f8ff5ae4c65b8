// rocketmq-client-go under the line protocol of agent.py. Arguments: nameserver, topic.
// With ORDERLY in the environment, the consumer is orderly and fails on the body "poison".
// The first delivery of a body "flaky..." is listed as "held", and fails at the command "fail".
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// A retry goes to the next queue, so it takes this many to get past a broker group.
const queuesPerGroup = 4

// The sender alone commits the body "committed", and a check-back alone commits any other.
type checker struct{}

func (checker) ExecuteLocalTransaction(message *primitive.Message) primitive.LocalTransactionState {
	if string(message.Body) == "committed" {
		return primitive.CommitMessageState
	}
	return primitive.UnknowState
}

func (checker) CheckLocalTransaction(message *primitive.MessageExt) primitive.LocalTransactionState {
	if string(message.Body) == "committed" {
		return primitive.UnknowState
	}
	return primitive.CommitMessageState
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	resolver, topic := primitive.NewPassthroughResolver(os.Args[1:2]), os.Args[2]
	// Empty credentials sign nothing. This client sends its token without signing it.
	user := primitive.Credentials{AccessKey: os.Getenv("ACCESS_KEY"),
		SecretKey: os.Getenv("SECRET_KEY"), SecurityToken: "token"}
	var lock sync.Mutex
	var received []string
	plain, err := rocketmq.NewProducer(producer.WithNsResolver(resolver),
		producer.WithGroupName("P"+topic), producer.WithRetry(queuesPerGroup),
		producer.WithCredentials(user))
	must(err)
	must(plain.Start())
	transactions, err := rocketmq.NewTransactionProducer(checker{}, producer.WithNsResolver(resolver),
		producer.WithGroupName("T"+topic), producer.WithInstanceName("transactions"),
		producer.WithCredentials(user))
	must(err)
	options := []consumer.Option{consumer.WithNsResolver(resolver),
		consumer.WithGroupName("C" + topic), consumer.WithCredentials(user)}
	orderly := os.Getenv("ORDERLY") != ""
	if orderly {
		options = append(options, consumer.WithConsumerOrder(true), consumer.WithMaxReconsumeTimes(1),
			consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	}
	push, err := rocketmq.NewPushConsumer(options...)
	must(err)
	fail := make(chan struct{})
	listen := func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		lock.Lock()
		defer lock.Unlock()
		for _, message := range messages {
			if strings.HasPrefix(string(message.Body), "flaky") && message.ReconsumeTimes == 0 {
				received = append(received, "held")
				lock.Unlock()
				<-fail
				lock.Lock()
				return consumer.ConsumeRetryLater, nil
			}
			if orderly && string(message.Body) == "poison" {
				return consumer.SuspendCurrentQueueAMoment, nil
			}
			received = append(received, string(message.Body))
		}
		return consumer.ConsumeSuccess, nil
	}
	must(push.Subscribe(topic, consumer.MessageSelector{}, listen))
	must(push.Start())
	must(transactions.Start())
	fmt.Println("ok")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		command, body, _ := strings.Cut(lines.Text(), " ")
		message := primitive.NewMessage(topic, []byte(body))
		switch command {
		case "send":
			_, err = plain.SendSync(context.Background(), message)
		case "fail":
			close(fail)
		case "subscribe":
			err = push.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: body}, listen)
		case "transaction":
			_, err = transactions.SendMessageInTransaction(context.Background(), message)
		}
		must(err)
		lock.Lock()
		fmt.Println("ok", strings.Join(received, " "))
		lock.Unlock()
	}
}
