### Texts of connectors.

page-connectors-hint = A connector brings in the messages of a broker, of HTTP clients or of a data provider.
page-connectors-none = No connector has run yet.
page-connectors-how-to-start = It appears here when you start it with `kvarter connect`.
page-connectors-last-accepted = Last accepted message { $when }.
page-connectors-none-accepted = No message has been accepted.
page-connectors-since-start = Messages are counted from the connector's start.
page-connectors-last-report = These figures were reported { $when }.
page-connectors-error = The connector reports an error.
page-connectors-refused = A message was refused.
