// A collector of traces on OpenTelemetry's own Go module (test/support/servers/otlp-receiver.ts). It prints its address, and then
// one line of JSON for each span that it receives.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"sync"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	"google.golang.org/grpc"
)

type receiver struct {
	collector.UnimplementedTraceServiceServer
	printing sync.Mutex
}

func (r *receiver) Export(_ context.Context, request *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	r.printing.Lock()
	defer r.printing.Unlock()
	out := json.NewEncoder(os.Stdout)
	for _, resource := range request.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				events := []string{}
				for _, event := range span.Events {
					events = append(events, event.Name)
				}
				err := out.Encode(map[string]any{
					"resource":   plain(resource.Resource.GetAttributes()),
					"scope":      scope.Scope.GetName(),
					"trace":      hex.EncodeToString(span.TraceId),
					"traceState": span.TraceState,
					"id":         hex.EncodeToString(span.SpanId),
					"parent":     hex.EncodeToString(span.ParentSpanId),
					"name":       span.Name,
					"kind":       span.Kind.String(),
					"status":     span.Status.GetCode().String(),
					"message":    span.Status.GetMessage(),
					"startMs":    float64(span.StartTimeUnixNano) / 1e6,
					"ms":         float64(int64(span.EndTimeUnixNano-span.StartTimeUnixNano)) / 1e6,
					"attributes": plain(span.Attributes),
					"events":     events,
				})
				if err != nil {
					return nil, err
				}
			}
		}
	}
	return &collector.ExportTraceServiceResponse{}, nil
}

// Integers beyond 2^53 become strings, since JavaScript would round them.
func plain(attributes []*common.KeyValue) map[string]any {
	values := map[string]any{}
	for _, attribute := range attributes {
		switch value := attribute.Value.GetValue().(type) {
		case *common.AnyValue_StringValue:
			values[attribute.Key] = value.StringValue
		case *common.AnyValue_BoolValue:
			values[attribute.Key] = value.BoolValue
		case *common.AnyValue_IntValue:
			values[attribute.Key] = value.IntValue
			if value.IntValue >= 1<<53 {
				values[attribute.Key] = strconv.FormatInt(value.IntValue, 10)
			}
		default:
			values[attribute.Key] = attribute.Value.String()
		}
	}
	return values
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	collector.RegisterTraceServiceServer(server, &receiver{})
	fmt.Println(listener.Addr())
	log.Fatal(server.Serve(listener))
}
