# An image with the binary and the public CA certificates, which verify an OAuth server. Build it from the repository root:
#   docker build -f docs/deploy/Dockerfile -t millrace .
# Port 9644 serves metrics and probes. For the console and the Schema Registry, set MILLRACE_HTTP_APIS=on, and publish the
# port to this machine only: -p 127.0.0.1:9644:9644.
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN make static
# A new volume gets the mode of the directory that it is mounted on, so any user ID can write these. The links in /bin are no
# programs: under those names the binary says what to use instead.
WORKDIR /image
RUN mkdir -p bin opt/kafka var/lib && mkdir -m 1777 tmp && ln -s /bin opt/kafka/bin && \
    install -d -m 777 -o 65532 -g 65532 data bitnami bitnami/kafka tmp/kafka-logs tmp/kraft-combined-logs var/lib/kafka var/lib/kafka/data && \
    for name in sh bash nc kafka-topics kafka-topics.sh kafka-broker-api-versions kafka-broker-api-versions.sh kafka-cluster kafka-cluster.sh; do ln -s /millrace bin/$name; done

FROM scratch
COPY --from=build /src/build/millrace /millrace
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /image/ /
ENV PATH=/usr/local/bin:/usr/bin:/bin:/ MILLRACE_KAFKA_ENV=true
USER 65532:65532
VOLUME /data
EXPOSE 9092 9192 9644
STOPSIGNAL SIGTERM
ENTRYPOINT ["/millrace"]
CMD ["start", "--container"]
