package etcd

// Again returns another client for the same member.
//
// Deprecated: Use [Client.Clone].
func (c *Client) Again() (*Client, error) { return c.Clone() }
