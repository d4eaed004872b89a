"""The codes of a node's error reach the caller."""

import unittest

import grpc
from google.rpc import error_details_pb2, status_pb2

from kvarter import KvarterError


class Errors(unittest.TestCase):
    def test_an_error_has_its_cause_and_names_what_is_missing(self) -> None:
        metadata = {"cause": "ERROR_CAUSE_UNKNOWN_KIND", "name": "lamp"}
        status = status_pb2.Status()
        status.details.add().Pack(error_details_pb2.ErrorInfo(reason="NOT_FOUND", domain="kvarter", metadata=metadata))
        trailers = grpc.aio.Metadata(("grpc-status-details-bin", status.SerializeToString()))
        refusal = grpc.aio.AioRpcError(grpc.StatusCode.NOT_FOUND, grpc.aio.Metadata(), trailers, "reworded")
        error = KvarterError.of(refusal)
        self.assertEqual((error.reason, error.metadata), ("NOT_FOUND", metadata))
