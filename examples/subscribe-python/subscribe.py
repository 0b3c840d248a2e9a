"""Prints the keys under app/ after each change. Arguments: the host:port of each member."""
import itertools, sys, time
import grpc
import subscription_pb2 as pb, subscription_pb2_grpc as rpc

RETRY = {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED,
         grpc.StatusCode.CANCELLED, grpc.StatusCode.INTERNAL}
OPTIONS = [("grpc.keepalive_time_ms", 10_000), ("grpc.http2.ping_timeout_ms", 5_000),
           ("grpc.max_receive_message_length", -1)]

config = {}
request = pb.SubscribeRequest(ranges=[pb.KeyRange(key=b"app/", range_end=b"app0")])

for endpoint in itertools.cycle(sys.argv[1:] or ["localhost:2379"]):
    staged, clear = [], False
    try:
        with grpc.insecure_channel(endpoint, OPTIONS) as channel:
            for response in rpc.SubscriptionStub(channel).Subscribe(request, metadata=[("hasleader", "true")]):
                if response.HasField("reset"):
                    staged, clear, request.resume_token = [], True, ""
                staged += [(kv.key, kv.value) for kv in response.snapshot.kvs]
                staged += [(e.kv.key, None if e.type == pb.Event.DELETE else e.kv.value)
                           for e in response.changes.events]
                if response.resume_token:
                    request.resume_token = response.resume_token
                    if staged or clear:
                        merged = ({} if clear else config) | dict(staged)
                        config = {key: value for key, value in merged.items() if value is not None}
                        print(response.resume_revision, config, flush=True)
                    staged, clear = [], False
    except grpc.RpcError as error:
        if error.code() not in RETRY:
            raise
        time.sleep(1)
