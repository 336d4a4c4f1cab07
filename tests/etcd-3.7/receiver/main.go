// An OTLP/gRPC receiver, built from OpenTelemetry's own definitions. It prints each request as a line of JSON.
//
// Usage: receiver HOST:PORT
package main

import (
	"context"
	"log"
	"net"
	"os"

	otlp "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
)

type receiver struct {
	otlp.UnimplementedTraceServiceServer
}

func (receiver) Export(_ context.Context, request *otlp.ExportTraceServiceRequest) (*otlp.ExportTraceServiceResponse, error) {
	line, err := protojson.Marshal(request)
	log.Printf("%s", line)
	return &otlp.ExportTraceServiceResponse{}, err
}

func main() {
	log.SetFlags(0)
	listener, err := net.Listen("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	otlp.RegisterTraceServiceServer(server, receiver{})
	log.Print("listening")
	log.Fatal(server.Serve(listener))
}
