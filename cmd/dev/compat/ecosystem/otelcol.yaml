receivers:
  kafka:
    brokers: ["$broker"]
    initial_offset: earliest
    logs: {topics: [in], encoding: text}
exporters:
  kafka:
    brokers: ["$broker"]
    logs: {topic: out, encoding: raw}
    sending_queue: {block_on_overflow: true}
    retry_on_failure: {max_elapsed_time: 0}
service:
  telemetry: {metrics: {level: none}}
  pipelines:
    logs: {receivers: [kafka], exporters: [kafka]}
