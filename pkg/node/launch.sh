# Runs the job in this folder. The line above has set its command.
cd "$(dirname "$0")" || exit

# The program exits with 0 once it has saved its result. Otherwise it was killed, and goes on where it was.
for _ in $(seq 20); do
	"$@" >/dev/null 2>stderr && exit
	sleep 1
done
echo "{\"Error\":\"the program keeps failing on $(uname -n): see $PWD/stderr there\"}" >result
