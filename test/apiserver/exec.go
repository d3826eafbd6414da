package apiserver

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/gorilla/websocket"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/remotecommand"
	"k8s.io/streaming/pkg/httpstream"
)

// Command runs in place of a container's command, and returns its exit code. stdin is nil unless the client sends one.
type Command func(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer) (code int)

// NoStatus is the exit code with which a [Command] ends the connection without a status.
const NoStatus = -1

// Exec answers an exec request as a kubelet does. Only SPDY has stdin here, and clients fall back to it.
func Exec(w http.ResponseWriter, r *http.Request, run Command) {
	switch hasInput := r.URL.Query().Get("stdin") == "true"; {
	case !websocket.IsWebSocketUpgrade(r):
		execSPDY(w, r, run, hasInput)
	case hasInput:
		http.Error(w, "stdin needs SPDY", http.StatusBadRequest)
	default:
		execWebSocket(w, r, run)
	}
}

func execSPDY(w http.ResponseWriter, r *http.Request, run Command, hasInput bool) {
	opened := make(chan httpstream.Stream, 4)
	conn := upgradeSPDY(w, r, remotecommand.StreamProtocolV4Name, func(s httpstream.Stream, replied <-chan struct{}) error {
		// As in the kubelet: the client reads no output before it has all replies, so output must not overtake one.
		go func() { <-replied; opened <- s }()
		return nil
	})
	if conn == nil {
		return
	}
	defer conn.Close() //nolint:errcheck // the client has closed it
	ctx, cancel := context.WithCancel(context.Background())
	go func() { <-conn.CloseChan(); cancel() }()
	wanted := 3 // error, stdout, stderr
	if hasInput {
		wanted++
	}
	streams, ok := awaitStreams(conn, opened, wanted)
	if !ok {
		return
	}
	code := run(ctx, streams[corev1.StreamTypeStdin], streams[corev1.StreamTypeStdout], streams[corev1.StreamTypeStderr])
	if code == NoStatus {
		return
	}
	writeExit(streams[corev1.StreamTypeError], code)
	for _, s := range streams {
		_ = s.Close()
	}
	<-ctx.Done()
}

func execWebSocket(w http.ResponseWriter, r *http.Request, run Command) {
	upgrader := websocket.Upgrader{Subprotocols: []string{remotecommand.StreamProtocolV5Name}}
	ws, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer ws.Close() //nolint:errcheck // the client has closed it
	code := run(r.Context(), nil, channel{ws, remotecommand.StreamStdOut}, channel{ws, remotecommand.StreamStdErr})
	if code == NoStatus {
		return
	}
	writeExit(channel{ws, remotecommand.StreamErr}, code)
	_ = ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
	_, _, _ = ws.ReadMessage() // until the client has closed
}

// channel is one of the streams of v5.channel.k8s.io: a byte before each message. Only one may be written at a time.
type channel struct {
	ws *websocket.Conn
	id byte
}

func (c channel) Write(p []byte) (int, error) {
	if err := c.ws.WriteMessage(websocket.BinaryMessage, append([]byte{c.id}, p...)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// writeExit writes the status that the kubelet sends when a command ends.
func writeExit(w io.Writer, code int) {
	status := metav1.Status{Status: metav1.StatusSuccess}
	if code != 0 {
		status = metav1.Status{
			Status: metav1.StatusFailure, Reason: remotecommand.NonZeroExitCodeReason,
			Message: fmt.Sprintf("command terminated with non-zero exit code: %d", code),
			Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: remotecommand.ExitCodeCauseType, Message: strconv.Itoa(code)}}},
		}
	}
	_, _ = io.WriteString(w, Encode(&status)) // the client may be gone
}
