# An image with the binary and the public CA certificates, which verify an OAuth server. Build it from the repository root:
#   docker build -f docs/deploy/Dockerfile -t millrace .
# Port 9644 serves metrics and probes. For the console and the Schema Registry, add --http-apis=on to the command, and publish the
# port to this machine only: -p 127.0.0.1:9644:9644.
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN make build && mkdir -p /empty/data && chown -R 65532:65532 /empty/data

FROM scratch
COPY --from=build /src/build/millrace /millrace
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build --chown=65532:65532 /empty/data /data
USER 65532:65532
VOLUME /data
EXPOSE 9092 9192 9644
STOPSIGNAL SIGTERM
ENTRYPOINT ["/millrace"]
CMD ["start", "--data", "/data", "--listen", "0.0.0.0:9092", "--http", "0.0.0.0:9644"]
