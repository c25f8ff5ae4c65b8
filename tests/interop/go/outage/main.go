// A pays B with rocketmq-client-go at its defaults, under the line protocol of agent.py. A's database
// is down until the command "repair", and B has a second listener for expired transactions.
// Arguments: nameserver, topic.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

type database struct{ repaired atomic.Bool }

func (d *database) ExecuteLocalTransaction(*primitive.Message) primitive.LocalTransactionState {
	return primitive.UnknowState
}

func (d *database) CheckLocalTransaction(*primitive.MessageExt) primitive.LocalTransactionState {
	if d.repaired.Load() {
		return primitive.CommitMessageState
	}
	return primitive.UnknowState
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	resolver, topic := primitive.NewPassthroughResolver(os.Args[1:2]), os.Args[2]
	user := primitive.Credentials{AccessKey: os.Getenv("ACCESS_KEY"), SecretKey: os.Getenv("SECRET_KEY")}
	var books database
	var lock sync.Mutex
	var received []string
	a, err := rocketmq.NewTransactionProducer(&books, producer.WithNsResolver(resolver),
		producer.WithGroupName("A"), producer.WithInstanceName("A"), producer.WithCredentials(user))
	must(err)
	b, err := rocketmq.NewPushConsumer(consumer.WithNsResolver(resolver), consumer.WithGroupName("B"),
		consumer.WithCredentials(user), consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	must(err)
	for listener, source := range map[string]string{"paid": topic, "expired": "TRANS_CHECK_MAX_TIME_TOPIC"} {
		listener := listener
		must(b.Subscribe(source, consumer.MessageSelector{},
			func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
				lock.Lock()
				defer lock.Unlock()
				for _, message := range messages {
					received = append(received, listener+":"+message.GetProperty("REAL_TOPIC")+":"+string(message.Body))
				}
				return consumer.ConsumeSuccess, nil
			}))
	}
	must(a.Start())
	must(b.Start())
	fmt.Println("ok")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch command, body, _ := strings.Cut(lines.Text(), " "); command {
		case "pay":
			_, err = a.SendMessageInTransaction(context.Background(), primitive.NewMessage(topic, []byte(body)))
			must(err)
		case "repair":
			books.repaired.Store(true)
		}
		lock.Lock()
		fmt.Println("ok", strings.Join(received, " "))
		lock.Unlock()
	}
}
